// The rules behind a decision, and what they read.
import { html } from "./lib/preact.js";
import { Reasons, duration } from "./parts.js";

const age = (nanoseconds) => (nanoseconds < 1e10 ? `${(nanoseconds / 1e9).toFixed(1)} s` : duration(nanoseconds / 1e6));

// spaced gives JSON places to wrap at. It is not parsed, which would round large numbers.
const spaced = (json) => json.replace(/"(?:[^"\\]|\\.)*"|[,:]/g, (token) => (token.length === 1 ? `${token} ` : token));

function Read({ of, open }) {
  return html`<details class="read" open=${open}>
    <summary>What the rule read</summary>
    <table>
      <thead class="unseen"><tr><th>Path</th><th>Value</th><th>Source and age</th></tr></thead>
      <tbody>
        ${of.map(
          (read) => html`<tr>
            <th scope="row"><code>${read.path}</code></th>
            <td>${read.value ? html`<code>${spaced(read.value)}</code>` : html`<small>absent${read.absent && `: ${read.absent}`}</small>`}</td>
            <td><small>${read.collector && `${read.collector}, ${age(read.age_ns)} old`}</small></td>
          </tr>`,
        )}
      </tbody>
    </table>
  </details>`;
}

function Rule({ r, color, kind, open }) {
  return html`<div class="rule ${color}">
    <p><strong>${r.title || kind}</strong> <small>${r.place || "by the ACM itself"}</small></p>
    ${r.message && html`<p><${Reasons} of=${[r]} /></p>`}
    ${r.description && html`<p class="muted">${r.description}</p>`}
    ${r.read && html`<${Read} of=${r.read} open=${open} />`}
  </div>`;
}

export function Explanation({ of, verdict }) {
  const [color, kind] = verdict === "deny" ? ["bad", "Denied"] : ["wait", "Deferred"];
  return html`${of.reasons?.map((r, i) => html`<${Rule} r=${r} color=${color} kind=${kind} open=${i === 0} />`)}
  ${of.approving?.map((r) => html`<${Rule} r=${r} color="good" kind="Approved" />`)}
  ${of.warnings?.map((r) => html`<${Rule} r=${{ ...r, title: r.title && `Note: ${r.title}` }} color="plain" kind="Note" />`)}`;
}
