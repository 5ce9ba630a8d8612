"""Tests the layout of paragraphs and tables in printed reports. The expected lines are written by hand."""

import random

from groupkit.internal.report_layout import join_sections, labelled, paragraph, table


def test_wrapped_report_text_keeps_every_word_and_fits_in_80_columns():
    draw = random.Random(0)
    for _ in range(50):
        words = ["x-y" * draw.randint(1, 6) for _ in range(draw.randint(1, 40))]
        for lines in paragraph(" ".join(words), "  note  ", " " * 8), labelled([("note", " ".join(words))]):
            assert " ".join(lines).split() == ["note", *words]
            assert all(len(line) <= 80 and line.index("x") == 8 for line in lines)


def test_report_paragraph_keeps_line_breaks_and_does_not_split_long_words():
    assert paragraph("a\n\n" + "b" * 90, "> ", "  ") == ["> a", "", "  " + "b" * 90]


def test_report_table_aligns_its_columns_and_omits_empty_ones():
    rows = [("", "9", "read", "1"), ("", "10", "write 1", "22")]
    assert table(rows, right={1, 3}) == ["   9  read      1", "  10  write 1  22"]
    assert table([]) == []


def test_long_cell_in_a_report_table_does_not_widen_the_other_rows():
    assert table([("a", "1"), ("b" * 90, "2 3")], indent="") == ["a  1", "b" * 90 + "  2 3"]


def test_report_table_does_not_wrap_long_cells_with_wrap_false():
    assert table([("a", "b " * 50 + "c")], wrap=False) == ["  a  " + "b " * 50 + "c"]


def test_report_omits_empty_sections_and_labels_without_text():
    assert join_sections(["a"], [], labelled([("unused", ""), ("b", "c")])) == "a\n\n  b  c"
