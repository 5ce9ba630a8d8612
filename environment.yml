# For conda:  conda env create -f environment.yml && conda activate groupkit && groupkit lessons && jupyter lab my-lessons
# The same packages as in pyproject.toml, the extras `dask` and `lab` included; a test compares the two.
name: groupkit
channels:
  - conda-forge
dependencies:
  - python >=3.11
  - pip
  - anywidget >=0.9.13
  - cloudpickle >=3.0
  - dask-core >=2024.8
  - distributed >=2024.8
  - ipykernel >=7.4
  - ipywidgets >=8.1
  - jupyterlab >=4.2
  - matplotlib-base >=3.9
  - nest-asyncio >=1.6
  - nest-asyncio2 >=1.7
  - pandas >=2.2.1
  - psutil >=5.9
  - rich >=13.7
  - tqdm >=4.66
  - pip:
      - -e .
