"""Adapts pages that are written for a git host to MkDocs.

On a git host, a page may link to any file or folder of the repository. Here each such target gets a page of its own,
so the site is complete without the repository. MkDocs then checks all links, and reports those that have no target.
"""

import os
import re
from pathlib import Path

import mdformat
from mkdocs.structure.files import File

ROOT = Path(__file__).resolve().parents[2]
DOCS = ROOT / "docs"
OPENAPI = DOCS / "reference/openapi.yaml"
OPENAPI_PAGE = "reference/openapi.md"
# The path of a link, without its anchor. An address with a scheme does not match.
LINK = re.compile(r"(?<=\]\()[\w.+/-]+(?=[#)])")


def place_of(path):
    """Where the site shows a file or folder of the repository."""
    if (path / "README.md").exists():
        path /= "README.md"
    if path == OPENAPI:
        return OPENAPI_PAGE
    if path.is_relative_to(DOCS) and path.suffix in {".md", ".png", ".svg", ".gif"}:
        return str(path.relative_to(DOCS))
    # MkDocs leaves out names that begin with a dot.
    return f"repository/{path.relative_to(ROOT)}".replace("/.", "/").removesuffix(".md") + ".md"


def listing_of(path):
    """A page with the text of a file, or with the names in a folder."""
    text = "\n".join(sorted(os.listdir(path))) if path.is_dir() else path.read_text().rstrip()
    title = path.relative_to(ROOT)
    return f"---\nsearch: {{exclude: true}}\n---\n# {title}\n\n````{path.suffix[1:]}\n{text}\n````\n"


def adapted(page, targets):
    """The text of a page with the links of the site. The linked files are appended to `targets`."""
    def relink(match):
        target = (page.parent / match[0]).resolve()
        if not target.exists():
            return match[0]
        targets.append(target)
        return os.path.relpath(place_of(target), Path(place_of(page)).parent)

    # Unlike CommonMark, the parser of MkDocs needs an empty line before a list, and four spaces for what it contains.
    text = LINK.sub(relink, page.read_text())
    return mdformat.text(text, extensions={"gfm", "mkdocs"}, options={"number": True})


def on_files(files, config):
    targets = []
    for file in files.documentation_pages():
        file.content_string = adapted(DOCS / file.src_uri, targets)
    files.append(File.generated(config, OPENAPI_PAGE, content=Path(__file__).with_name("openapi.md").read_text()))
    files.append(File.generated(config, "site.css", abs_src_path=str(Path(__file__).with_name("site.css"))))
    while targets:
        target = targets.pop()
        if place_of(target) not in files.src_uris:
            content = adapted(target, targets) if target.suffix == ".md" else listing_of(target)
            files.append(File.generated(config, place_of(target), content=content))
    return files


def on_page_content(html, **_):
    """In a table, a git host needs a backslash before a bar even in code. MkDocs would show that backslash."""
    return re.sub(r"<td.*?</td>", lambda cell: cell[0].replace("\\|", "|"), html)
