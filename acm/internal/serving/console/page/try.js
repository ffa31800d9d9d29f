// The place to try: a real question, an edited policy or edited facts, and the rules that fire.
import { html, useEffect, useRef, useState } from "./lib/preact.js";
import { Editor } from "./editor.js";
import { Explanation } from "./explanation.js";
import { Badge, Choice, Loaded, Notice, looks, stepWords } from "./parts.js";
import { about, link } from "./route.js";
import { ask, useView } from "./server.js";

// Edits of a policy's files last until the page is loaded again, so that they can be tried on other questions.
const drafts = new Map();

const documents = ["input", "data.facts"];

function TestToCopy({ text }) {
  const [said, say] = useState("");
  useEffect(() => say(""), [text]);
  const copy = () => navigator.clipboard.writeText(text).then(() => say("Copied. Save it as a file *_test.rego in the bundle."), () => say("Select the text below and copy it."));
  return html`<div class="bar start"><button onClick=${copy}>Copy as a test</button><small role="status">${said}</small></div>
    <details><summary>The test</summary><pre class="test" tabindex="0">${text}</pre></details>`;
}

function Outcome({ o }) {
  if (o.problems) return o.problems.map((p) => html`<div class="rule bad"><p><strong>${p.file}${p.line > 0 && `:${p.line}`}</strong></p><p>${p.message}</p></div>`);
  return html`<${Explanation} of=${o.explanation} verdict=${o.verdict} />
    ${o.silent && html`<details>
      <summary>Checks and rules that did not object</summary>
      <ul class="silent muted">${o.silent.map((name) => html`<li>${name}</li>`)}</ul>
    </details>`}
    <${TestToCopy} text=${o.test} />`;
}

// linesOf are the lines of a file at which a rule fired or a problem is.
function linesOf(o, file) {
  const places = o?.problems?.map((p) => `${p.file}:${p.line}`) ?? Object.values(o?.explanation ?? {}).flatMap((rules) => rules?.map((r) => r.place) ?? []);
  return places.filter((place) => place.startsWith(`${file}:`)).map((place) => Number(place.slice(file.length + 1)));
}

function Trial({ q }) {
  const original = { ...Object.fromEntries(q.files.map((f) => [f.name, f.text])), input: q.input, "data.facts": q.facts };
  const [edits, setEdits] = useState(drafts.get(q.policy) ?? {});
  const [name, setName] = useState("policy.rego" in original ? "policy.rego" : "input");
  const [result, setResult] = useState({});
  const [resets, setResets] = useState(0);
  const runs = useRef(0);
  const filesOf = (texts) => Object.fromEntries(Object.entries(texts).filter(([n]) => !documents.includes(n) && n in original));
  const edit = (next) => {
    drafts.set(q.policy, filesOf(next));
    setEdits(next);
  };
  const run = async (texts) => {
    const mine = ++runs.current;
    setResult((before) => ({ ...before, running: true }));
    const { input, "data.facts": facts } = { ...original, ...texts };
    const outcome = await ask("api/try", { method: "POST", body: JSON.stringify({ policy: q.policy, files: filesOf(texts), input, facts }) });
    if (mine === runs.current) setResult({ outcome, of: texts });
  };
  const reset = () => {
    const none = {};
    edit(none);
    setResets(resets + 1);
    run(none);
  };
  useEffect(() => void run(edits), []);
  const onKeyDown = (e) => e.key === "Enter" && (e.ctrlKey || e.metaKey) && run(edits);
  const current = result.of === edits && !result.running;
  const { outcome } = result;
  return html`${q.omitted && html`<${Notice}>These facts are masked or too large, so they are absent here: ${q.omitted.join(", ")}<//>`}
    <div class="split even" onKeyDown=${onKeyDown}>
      <div class="card source">
        <${Choice} legend="File" options=${Object.keys(original)} value=${name} onChange=${setName}
          label=${(n) => (n in edits && edits[n] !== original[n] ? `${n} (edited)` : n)} />
        <${Editor} key=${`${resets} ${name}`} name=${name} text=${edits[name] ?? original[name]} onChange=${(text) => edit({ ...edits, [name]: text })}
          marked=${current ? linesOf(outcome, documents.includes(name) ? name : `${q.folder}/${name}`) : []} />
        <div class="bar start">
          <button class="primary" aria-keyshortcuts="Control+Enter" onClick=${() => run(edits)}>Run</button>
          <button onClick=${reset}>Undo all edits</button>
          <small>Ctrl+Enter runs. Nothing here changes the ACM.</small>
        </div>
      </div>
      <div class="card padded outcome">
        <div class="title" role="status">
          <h3>The policy's answer</h3>
          ${!current && html`<small>${result.running || !outcome ? "Running…" : "Edited since. Run again."}</small>`}
          ${current && (outcome.verdict ? html`<${Badge} of=${outcome.verdict} />` : html`<span class="badge bad">No answer</span>`)}
        </div>
        <${Loaded} view=${outcome}>${(o) => html`<${Outcome} o=${o} />`}<//>
      </div>
    </div>`;
}

export function Try({ route, view }) {
  // Without a question, look again when one comes.
  const none = view?.decisions?.some((d) => d.triable) === false;
  const question = useView("question", about(route, { decision: route.decision }), none);
  const chosen = question?.decision;
  const others = view?.decisions?.filter((d) => d.triable && d.id !== chosen?.id) ?? [];
  const words = (d) => `${new Date(d.since).toLocaleTimeString("en-GB")} · ${d.pod} · ${stepWords(d)} · ${looks[d.verdict][1]}`;
  const choices = (chosen ? [chosen, ...others] : others).toSorted((a, b) => Date.parse(b.since) - Date.parse(a.since));
  return html`<section>
    <div class="bar">
      <h2>Try a real input</h2>
      ${choices.length > 0 && html`<select aria-label="Input" value=${chosen?.id ?? route.decision}
        onChange=${(e) => (location.hash = link(route, { tab: "try", decision: e.target.value }))}>
        ${choices.map((d) => html`<option key=${d.id} value=${d.id}>${words(d)}</option>`)}
      </select>`}
    </div>
    <${Loaded} view=${question}>${(q) => html`<${Trial} key=${q.decision.id} q=${q} />`}<//>
  </section>`;
}
