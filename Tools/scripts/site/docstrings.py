"""An extension of Griffe, which reads the Python library for mkdocstrings."""
import re

import griffe


class ListArguments(griffe.Extension):
    """Turns the lines `name: meaning` of a docstring into a list. Markdown would join them."""

    def on_function_instance(self, *, func, **_):
        if func.docstring:
            func.docstring.value = re.sub(r"(?m)^(\w+): ", r"- `\1`: ", func.docstring.value)
