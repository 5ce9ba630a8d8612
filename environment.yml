# To install groupkit with conda and open the lessons:
#   conda env create -f environment.yml && conda activate groupkit && groupkit lessons && jupyter lab my-lessons
# These are the dependencies in pyproject.toml, including the extras `dask` and `lab`. A test checks that they match.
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
  - nest-asyncio2 >=1.7.3
  - openpyxl >=3.1.3
  - pandas >=2.2.1
  - psutil >=5.9
  - python-tzdata >=2024.1
  - rich >=13.7
  - tqdm >=4.66
  - webencodings >=0.5.1
  - pip:
      - resvg-py>=0.3.3
      - -e .
