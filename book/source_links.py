"""An mdBook preprocessor. A link that leaves docs/ would be dead in the book, so it becomes the file's path in the source."""

import json
import posixpath
import re
import sys
from typing import Any

# Code is matched first, so that nothing in it is taken for a link.
CODE_OR_LINK = re.compile(r"```.*?```|`[^`\n]*`|\[([^\[\]]+)\]\((\.\./[^)#]*)[^)]*\)", re.DOTALL)


def rewrite_chapter(item: dict[str, Any]) -> dict[str, Any]:
    def replace(match: re.Match[str]) -> str:
        text, target = match.groups()
        if target is None:
            return match[0]
        path = posixpath.normpath(posixpath.join("docs", posixpath.dirname(item["source_path"]), target))
        if path.startswith("docs/"):
            return match[0]
        return f"`{path}`" if text.strip("`/") in (path, posixpath.basename(path)) else f"{text} (`{path}` in the source)"

    if item.get("source_path"):
        item["content"] = CODE_OR_LINK.sub(replace, item["content"])
    return item


# mdBook first asks `supports RENDERER`, and takes a successful exit for yes.
if __name__ == "__main__" and len(sys.argv) == 1:
    _context, book = json.load(sys.stdin.buffer, object_hook=rewrite_chapter)
    json.dump(book, sys.stdout)
