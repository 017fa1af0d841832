"""python3 -m harness FILE [NAME...]: runs the tests of a file, or those with these names."""
import sys
from pathlib import Path

from harness import runner

file = Path(sys.argv[1]).resolve()
sys.path[0] = str(file.parent)  # as for a script
runner.main(file.stem, sys.argv[2:])
