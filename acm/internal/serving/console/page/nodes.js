// The nodes that are being emptied, and who holds each. The server sorts them.
import { html, useContext } from "./lib/preact.js";
import { Age, Badge, Now, Reasons, duration } from "./parts.js";

function stateOf(n) {
  if (n.holders?.some((h) => h.final)) return "stuck";
  if (n.clear) return "clear";
  return n.holders || n.state === "Waiting" ? "waiting" : "running";
}

function words(n) {
  if (n.clear) return "Its pods have left. Other nodes may wait until it is open again.";
  if (n.behind) return `It waits until node ${n.behind} is open again.`;
  return { Waiting: "It waits for its turn.", Asking: "The policies of its pods are being evaluated.", Leaving: "Its pods are leaving." }[n.state];
}

function Row({ n }) {
  const left = Date.parse(n.deadline) - useContext(Now);
  return html`<li>
    <div class="row">
      <span class="who"><strong>${n.name}</strong>${n.deadline && html`<small>${n.forces ? "its drainer proceeds anyway" : "its drainer gives up"} in ${duration(left)}</small>`}</span>
      <span class="what">
        ${n.holders ? html`<${Reasons} of=${n.holders.map((h) => ({ message: `${h.namespace}/${h.pod} blocks the drain`, code: h.code }))} />` : words(n)}
      </span>
      <span class="state"><${Badge} of=${stateOf(n)} /><small>for <${Age} of=${n.began} /></small></span>
    </div>
  </li>`;
}

export const Nodes = ({ of }) =>
  of?.length > 0 && html`<section class="nodes"><h2>Nodes</h2><ul class="card rows">${of.map((n) => html`<${Row} key=${n.name} n=${n} />`)}</ul></section>`;
