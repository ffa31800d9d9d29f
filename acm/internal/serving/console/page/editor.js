// CodeMirror for Rego and JSON. The Tab key is not taken, so the keyboard can always leave.
import * as cm from "./lib/codemirror.js";
import { html, useLayoutEffect, useRef } from "./lib/preact.js";

// The keywords of Rego v1, from the grammar in OPA's policy reference. JSON is a part of Rego.
const tokens = [
  [/^#.*/, "comment"],
  [/^"(?:[^"\\]|\\.)*"(?=\s*:(?!=))/, "propertyName"],
  [/^(?:"(?:[^"\\]|\\.)*"?|`[^`]*`?)/, "string"],
  [/^(?:\d+(?:\.\d+)?(?:e[+-]?\d+)?|true|false|null)\b/, "number"],
  [/^(?:as|contains|default|else|every|if|import|in|not|package|some|with)\b/, "keyword"],
  [/^\.?\w+/, null],
];

const rego = cm.StreamLanguage.define({
  token(stream) {
    const found = tokens.find(([pattern]) => stream.match(pattern));
    if (!found) stream.next();
    return found?.[1] ?? null;
  },
});

const colors = cm.HighlightStyle.define([
  { tag: cm.tags.comment, color: "var(--muted)" },
  { tag: cm.tags.string, color: "var(--good)" },
  { tag: cm.tags.number, color: "var(--wait)" },
  { tag: cm.tags.keyword, color: "var(--other)" },
  { tag: cm.tags.propertyName, color: "var(--busy)" },
]);

const theme = cm.EditorView.theme({
  "&": { height: "100%", fontSize: "13px" },
  "&.cm-focused": { outline: "2px solid var(--accent)", outlineOffset: "-2px" },
  ".cm-scroller": { fontFamily: "var(--mono)", lineHeight: "1.55" },
  ".cm-content": { caretColor: "var(--text)", padding: "10px 0" },
  ".cm-gutters": { background: "var(--card)", color: "var(--muted)", border: "none", padding: "0 6px" },
  ".marked": { background: "color-mix(in srgb, var(--wait) 16%, transparent)" },
});

const marks = new cm.Compartment();

// Editor starts from text; give it another key for another text. Without onChange it only shows. marked are line numbers.
export function Editor({ name, text, marked, onChange }) {
  const host = useRef();
  const view = useRef();
  const changed = useRef();
  changed.current = onChange;
  useLayoutEffect(() => {
    // In a shadow root CodeMirror adopts a style sheet. In the document it would add a style element, which the content
    // security policy forbids.
    const root = host.current.attachShadow({ mode: "open" });
    view.current = new cm.EditorView({
      root,
      parent: root,
      doc: text,
      extensions: [
        [rego, cm.syntaxHighlighting(colors), theme, cm.lineNumbers(), cm.bracketMatching(), cm.history(), marks.of([])],
        [cm.EditorView.lineWrapping, cm.indentUnit.of("\t"), cm.EditorState.tabSize.of(3), cm.EditorState.readOnly.of(!onChange)],
        cm.keymap.of([...cm.standardKeymap, ...cm.historyKeymap]),
        cm.EditorView.contentAttributes.of({ "aria-label": name }),
        cm.EditorView.updateListener.of((update) => update.docChanged && changed.current(update.state.doc.toString())),
      ],
    });
    return () => view.current.destroy();
  }, []);
  useLayoutEffect(() => {
    const { doc } = view.current.state;
    const starts = marked.filter((line) => line >= 1 && line <= doc.lines).map((line) => doc.line(line).from);
    const lines = cm.Decoration.set(starts.map((at) => cm.Decoration.line({ class: "marked" }).range(at)), true);
    view.current.dispatch({ effects: marks.reconfigure(cm.EditorView.decorations.of(lines)) });
    // Only the editor scrolls, not the page.
    if (starts.length) view.current.scrollDOM.scrollTop = view.current.lineBlockAt(starts[0]).top - 120;
  }, [String(marked)]);
  return html`<div class="editor" ref=${host}></div>`;
}
