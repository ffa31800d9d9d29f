// The timeline of decisions. A line opens to its rules and facts.
import { html, useState } from "./lib/preact.js";
import { Explanation } from "./explanation.js";
import { Badge, Choice, Empty, Loaded, Reasons, Time, count, number, stepWords } from "./parts.js";
import { about, link } from "./route.js";
import { useView } from "./server.js";

function Detail({ route, d }) {
  const view = useView("decision", about(route, { pod: d.pod, decision: d.id }), d.count);
  const body = (v) => html`<${Explanation} of=${v.explanation} verdict=${d.verdict} />
    ${v.needs?.map((need) => html`<p>Requests <code>${need.action}</code> of ${need.subject}.</p>`)}
    <div class="bar">
      <small>${d.operation} · decision ${v.id} at <${Time} of=${v.time} />${v.revision && ` · bundle ${v.revision}`}</small>
      ${d.triable && html`<a class="button" href=${link(route, { tab: "try", decision: d.id })}>Try this input</a>`}
    </div>`;
  return html`<div class="detail"><${Loaded} view=${view}>${body}<//></div>`;
}

function Line({ route, d }) {
  const [open, setOpen] = useState(route.decision === d.id);
  return html`<li>
    <button class="row" aria-expanded=${open} onClick=${() => setOpen(!open)}>
      <span class="who"><strong>${d.pod}</strong><small>${stepWords(d)}</small></span>
      <span class="what">${d.reasons ? html`<${Reasons} of=${d.reasons} />` : html`<span class="muted">Nothing objected.</span>`}</span>
      <span class="state">
        <${Badge} of=${d.forced ? "forced" : d.verdict} />
        <small><${Time} of=${d.since} />${d.count > 1 && `, ${number(d.count)} times`}</small>
      </span>
    </button>
    ${open && html`<${Detail} route=${route} d=${d} />`}
  </li>`;
}

const verdicts = { all: "All", approve: "Approved", defer: "Deferred", deny: "Denied" };

export function Timeline({ route, view }) {
  const [verdict, setVerdict] = useState("all");
  const list = ({ decisions, kept }) => {
    const shown = decisions.filter((d) => (verdict === "all" || d.verdict === verdict) && (!route.pod || d.pod === route.pod));
    if (!shown.length) return html`<${Empty}>No such decision is kept. The decision log has older ones.<//>`;
    return html`<ol class="card rows">${shown.map((d) => html`<${Line} key=${d.id} route=${route} d=${d} />`)}</ol>
      ${kept > decisions.length && html`<p class="muted foot">
        Left out: ${count(kept - decisions.length, "decision")}, older or only waiting for a turn. Choose a pod on the map to see all of its decisions.
      </p>`}`;
  };
  return html`<section>
    <div class="bar">
      <h2>${route.pod ? `Decisions about ${route.pod}` : "Decisions, newest first"}</h2>
      ${route.pod && html`<a href=${link(route, { tab: "decisions" })}>All pods</a>`}
      <${Choice} legend="Verdict" options=${Object.keys(verdicts)} value=${verdict} onChange=${setVerdict} label=${(v) => verdicts[v]} />
    </div>
    <${Loaded} view=${view}>${list}<//>
  </section>`;
}
