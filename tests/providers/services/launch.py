"""Calls a function of a program in sdks/: the one in the arguments, or else one for each line of input.

launch.py PROGRAM [FUNCTION RUN]
"""

import json
import runpy
import sys
import traceback

functions = runpy.run_path(sys.argv[1])
if sys.argv[2:]:
    functions[sys.argv[2]](sys.argv[3])
    sys.exit()
for line in sys.stdin:
    name, run = line.split()
    error = None
    try:
        functions[name](run)
    except Exception as raised:
        error = f"{type(raised).__name__}\n{traceback.format_exc()[-1500:]}"
    print(f"\nended {json.dumps(error)}", flush=True)
