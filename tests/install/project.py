"""A project outside the checkout, made from the installed manual page alone."""
import pathlib
import re
import shutil


def program_in(page):
    example = page.partition(".Sh EXAMPLES")[2]
    return re.search(r"\.Bd -literal\n(.*?)\.Ed", example, re.DOTALL).group(1).replace("\\e", "\\")


def make_project(folder, page):
    """A CMake project with the program in the text of libdynamo(3)."""
    folder.mkdir()
    (folder / "user.cc").write_text(program_in(page))
    shutil.copy(pathlib.Path(__file__).with_name("user.cmake"), folder / "CMakeLists.txt")
