// The bundle in force with its tests, and what a candidate would have decided otherwise.
import { html, useState } from "./lib/preact.js";
import { Editor } from "./editor.js";
import { Age, Choice, Empty, Loaded, Notice, Time, count, number } from "./parts.js";

function Candidate({ c }) {
  if (!c) return html`<${Empty}>There is no candidate. Start the ACM with <code>--shadow DIR</code> to see what an edit would decide.<//>`;
  return html`${c.problem && html`<${Notice}>The newest candidate is refused: ${c.problem}<//>`}
    <div class="card padded candidate">
      <p>
        <code>${c.revision}</code> would have decided ${number(c.different)} of ${count(c.same + c.different, "input")} differently.
        ${c.not_compared > 0 && ` ${number(c.not_compared)} more could not be compared.`}
      </p>
      ${c.disagreements && html`<div class="disagreements"><table>
        <thead><tr><th>Time</th><th>Pod</th><th>In force</th><th>Candidate</th></tr></thead>
        <tbody>
          ${c.disagreements.map((d) => html`<tr><td><${Time} of=${d.time} /></td><td>${d.pod}</td><td><code>${d.did}</code></td><td><code>${d.would}</code></td></tr>`)}
        </tbody>
      </table></div>`}
    </div>`;
}

function Tests({ p, onChoose }) {
  if (!p.tests) return html`<${Empty}>This bundle came without tests.<//>`;
  const skipped = p.tests.filter((t) => t.skipped).length;
  return html`<div class="card tests">
    <p>
      <strong>${count(p.tests.length - skipped, "test")} passed</strong>${skipped > 0 && `, ${skipped} skipped`}
      ${p.coverage > 0 && html` <small>${Math.floor(p.coverage)} % of the lines</small>`}
    </p>
    <ul>
      ${p.tests.map(
        (t) => html`<li><button class=${t.skipped ? "plain" : "good"} onClick=${() => onChoose({ name: t.file.slice(p.folder.length + 1), line: t.line })}>
          ${t.name.replace(/^.*\.test_/, "").replaceAll("_", " ")}${t.skipped && " (skipped)"}
        </button></li>`,
      )}
    </ul>
  </div>`;
}

function Bundle({ p }) {
  const [chosen, choose] = useState({ name: "policy.rego" });
  if (!p.files) return html`<${Empty}>No bundle ${p.name} is in force.<//>`;
  const file = p.files.find((f) => f.name === chosen.name) ?? p.files[0];
  return html`<p class="muted">Revision <code>${p.revision}</code>, in force for <${Age} of=${p.since} /></p>
    ${p.warnings?.map((warning) => html`<${Notice}>${warning}<//>`)}
    <div class="split">
      <div class="card source">
        <${Choice} legend="File" options=${p.files.map((f) => f.name)} value=${file.name} onChange=${(name) => choose({ name })} />
        ${file.too_large
          ? html`<${Empty}>This file is too large to show.<//>`
          : html`<${Editor} key=${`${p.revision} ${file.name}`} name=${file.name} text=${file.text} marked=${chosen.line ? [chosen.line] : []} />`}
      </div>
      <${Tests} p=${p} onChoose=${choose} />
    </div>`;
}

export function Policy({ view }) {
  const body = (p) => {
    const sections = [
      html`<section key="bundle"><h2>Bundle ${p.name}</h2><${Bundle} p=${p} /></section>`,
      html`<section key="candidate"><h2>Candidate</h2><${Candidate} c=${p.candidate} /></section>`,
    ];
    return p.candidate ? sections.toReversed() : sections;
  };
  return html`<${Loaded} view=${view}>${body}<//>`;
}
