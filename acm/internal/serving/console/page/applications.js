// The list of applications. The server sorts it, with what is stuck on top.
import { html, useState } from "./lib/preact.js";
import { Nodes } from "./nodes.js";
import { Age, Badge, Empty, Loaded, Notice, Reasons, Search, count, number, stepWords } from "./parts.js";
import { link } from "./route.js";

export function stateOf(a) {
  if (a.causes?.[0].stuck) return "stuck";
  if (a.denied) return "denied";
  // Its step is in flight, but nothing moves until a person opens a node.
  if (["node.closed", "node.turn"].includes(a.causes?.[0].code)) return "waiting";
  if (a.running) return "running";
  if (a.waiting || a.causes) return "waiting";
  return a.problems || a.down || a.unhealthy ? "problem" : "rest";
}

export function podWords(a) {
  const parts = [count(a.pods, "pod"), a.down && `${number(a.down)} down`, a.unhealthy && `${number(a.unhealthy)} unhealthy`];
  return a.collecting ? parts.filter(Boolean).join(", ") : "";
}

const groups = [
  ["Stuck", ["stuck"]],
  ["Waiting", ["denied", "waiting"]],
  ["Under way", ["running"]],
  ["Nothing open", ["problem", "rest"]],
];

// The line below the cause names the pod that waits, which is often another one.
function withSubject(cause) {
  const [kind, name] = cause.subject.split("/");
  return kind === "pod" && !cause.message?.startsWith(name) ? { ...cause, message: `${name}: ${cause.message ?? ""}` } : cause;
}

function Row({ a }) {
  const first = a.first;
  const cause = a.causes?.[0];
  const since = (cause ?? first)?.since;
  const others = a.denied + a.waiting + a.running - 1;
  return html`<li>
    <a class="row" href=${link(a)}>
      <span class="who"><strong>${a.name}</strong><small>${[a.namespace, podWords(a), a.unheld?.toLowerCase()].filter(Boolean).join(" · ")}</small></span>
      <span class="what">
        ${cause && html`<${Reasons} of=${[withSubject(cause)]} />`}
        ${!cause && first && html`<${Reasons} of=${first.state === "running" ? [] : first.reasons?.slice(0, 1)} />`}
        ${first && html`<small>${first.pod}${others > 0 && ` and ${number(others)} more`} · ${stepWords(first)}</small>`}
        ${a.problems?.map((problem) => html`<small class="problem">${problem}</small>`)}
      </span>
      <span class="state"><${Badge} of=${stateOf(a)} />${since && html`<small>for <${Age} of=${since} /></small>`}</span>
    </a>
  </li>`;
}

function sentence(all) {
  const held = all.filter((a) => ["denied", "waiting"].includes(stateOf(a))).length;
  const running = all.filter((a) => stateOf(a) === "running").length;
  const stuck = all.filter((a) => stateOf(a) === "stuck").length;
  if (stuck) return `${number(stuck)} of ${count(all.length, "application")} ${stuck === 1 ? "is" : "are"} stuck.`;
  if (held) return `${number(held)} of ${count(all.length, "application")} ${held === 1 ? "waits" : "wait"}.`;
  return running ? `${number(running)} of ${count(all.length, "application")} under way.` : `${count(all.length, "application")}. Nothing waits.`;
}

export function Applications({ view }) {
  const [filter, setFilter] = useState("");
  const wanted = (a) => `${a.namespace}/${a.name} ${a.policy}`.includes(filter.trim().toLowerCase());
  const list = ({ applications, nodes, warnings }) => {
    const shown = applications.filter(wanted);
    return html`${warnings?.map((warning) => html`<${Notice}>${warning}<//>`)}
    <${Nodes} of=${nodes} />
    ${!applications.length && html`<${Empty}>No operator has asked this ACM yet. An application appears with its first request.<//>`}
    ${applications.length > 0 && !shown.length && html`<${Empty}>No application matches.<//>`}
    ${groups.map(([title, states]) => {
      const rows = shown.filter((a) => states.includes(stateOf(a)));
      return rows.length > 0 && html`<section key=${title}>
        <h2>${title}</h2>
        <ul class="card rows">${rows.map((a) => html`<${Row} key=${link(a)} a=${a} />`)}</ul>
      </section>`;
    })}`;
  };
  return html`<div class="head">
      <div>
        <h1>Applications</h1>
        <p class="muted" role="status">${view?.applications && sentence(view.applications)}</p>
      </div>
      <${Search} label="Find an application" value=${filter} onInput=${setFilter} />
    </div>
    <${Loaded} view=${view}>${list}<//>`;
}
