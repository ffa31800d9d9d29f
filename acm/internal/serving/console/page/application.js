// One application: its head, its tabs, and the overview.
import { html, useState } from "./lib/preact.js";
import { podWords, stateOf } from "./applications.js";
import { Cause } from "./cause.js";
import { PodMap } from "./map.js";
import { Age, Badge, Loaded, Notice, Reasons, count, number, stepWords, typeWords } from "./parts.js";
import { Policy } from "./policy.js";
import { link } from "./route.js";
import { Timeline } from "./timeline.js";
import { Try } from "./try.js";

// Each tab follows one view, beside the application's own.
const tabs = [
  { tab: "", title: "Overview", view: "pods", Body: Overview },
  { tab: "decisions", title: "Decisions", view: "timeline", Body: Timeline },
  { tab: "policy", title: "Policy", view: "policy", Body: Policy },
  { tab: "try", title: "Try", view: "timeline", Body: Try },
];

export const tabOf = (route) => tabs.find((t) => t.tab === route.tab) ?? tabs[0];

export function Application({ route, live }) {
  const current = tabOf(route);
  const a = live.application?.name ? live.application : undefined;
  const facts = a && [a.namespace, a.cluster && `cluster ${a.cluster}`, `policy ${a.policy}`, podWords(a)];
  return html`<a class="back" href="#">All applications</a>
    <div class="head">
      <div>
        <div class="title"><h1>${route.name}</h1><span role="status">${a && html`<${Badge} of=${stateOf(a)} />`}</span></div>
        <p class="muted">${facts?.filter(Boolean).join(" · ")}</p>
      </div>
    </div>
    <nav class="tabs" aria-label="Views of the application">
      ${tabs.map((t) => html`<a href=${link(route, { tab: t.tab })} aria-current=${t === current ? "page" : undefined}>${t.title}</a>`)}
    </nav>
    ${[...(a?.warnings ?? []), ...(a?.problems ?? [])].map((problem) => html`<${Notice}>${problem}<//>`)}
    <${Loaded} view=${live.application}>${() => html`<${current.Body} route=${route} application=${a} view=${live[current.view]} />`}<//>`;
}

function Operation({ o }) {
  return html`<li class="operation">
    <span><strong>${o.name}</strong> <small>${typeWords(o.type)}</small></span>
    <progress max=${o.total} value=${o.done} aria-label="Progress of ${o.name}"></progress>
    <small>${number(o.done)} of ${number(o.total)} done</small>
  </li>`;
}

function Step({ route, s }) {
  const approved = s.state === "running" || s.state === "stuck";
  return html`<li>
    <a class="row" href=${link(route, { tab: "decisions", pod: s.pod, decision: s.decision })}>
      <span class="who"><strong>${s.pod}</strong><small>${stepWords(s)}</small></span>
      <span class="what">
        <${Reasons} of=${s.reasons} />
        ${!s.reasons && approved && html`<span class="muted">Approved, and not done yet.</span>`}
        ${!s.decision && !approved && html`<small>The decision is not kept. The Operation's status has the reason.</small>`}
      </span>
      <span class="state"><${Badge} of=${s.state} />${s.since && html`<small>for <${Age} of=${s.since} /></small>`}</span>
    </a>
  </li>`;
}

function Images({ rows }) {
  return html`<section>
    <h2>Images</h2>
    <div class="card padded"><table class="images">
      <thead><tr><th>Container</th><th>Image</th><th>Pods</th></tr></thead>
      <tbody>${rows.map((r) => html`<tr>
        <td>${r.container}</td>
        <td><code>${r.image ?? "none"}${r.next && html` → <strong>${r.next}</strong>`}</code></td>
        <td>${r.pods.join(", ")}${r.count > r.pods.length && ` and ${number(r.count - r.pods.length)} more`}</td>
      </tr>`)}</tbody>
    </table></div>
  </section>`;
}

const fewSteps = 4;

function Overview({ route, application: a, view }) {
  const [all, setAll] = useState(false);
  const steps = a.steps ?? [];
  // Of the steps that only wait for their turn, one says it all.
  const turn = steps.findIndex((s) => s.reasons?.[0].code === "cap.full") + 1;
  const few = Math.min(fewSteps, (steps.length > fewSteps && turn) || fewSteps);
  const shown = all ? steps : steps.slice(0, few);
  const more = a.denied + a.waiting + a.running - shown.length;
  const collected = Object.entries(a.collected).filter(([, asOf]) => asOf);
  return html`${a.causes && html`<section>
      <h2>${a.causes.length > 1 ? "Causes" : "Cause"}</h2>
      ${a.causes.map((cause) => html`<${Cause} key=${`${cause.code} ${cause.subject} ${cause.set}`} cause=${cause} />`)}
    </section>`}
    <section>
      <h2>Open steps</h2>
      <ul class="card rows">
        ${a.operations?.map((o) => html`<${Operation} key=${o.name} o=${o} />`)}
        ${shown.map((s) => html`<${Step} key=${`${s.operation} ${s.pod} ${s.stage}`} route=${route} s=${s} />`)}
        ${!steps.length && html`<li class="more muted">No step is open.</li>`}
        ${steps.length > fewSteps && html`<li class="more" key="more">
          <span class="muted">${more > 0 && `And ${count(more, "step")} behind these.`}</span>
          <button onClick=${() => setAll(!all)}>${all ? "Show fewer" : "Show more"}</button>
        </li>`}
      </ul>
    </section>
    ${a.images && html`<${Images} rows=${a.images} />`}
    <${Loaded} view=${view}>${(zones) => html`<${PodMap} route=${route} zones=${zones} />`}<//>
    ${collected.length > 0 && html`<p class="muted foot">
      Age of the facts: ${collected.map(([name, asOf], i) => html`${i > 0 && ", "}${name} <${Age} of=${asOf * 1000} />`)}
    </p>`}`;
}
