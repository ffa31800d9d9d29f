// Small pieces that several views use. Preact sets every value as text, never as markup.
import { createContext, html, useContext } from "./lib/preact.js";

// Now is the server's time, so that ages do not depend on the reader's clock.
export const Now = createContext(0);

export const number = (n) => n.toLocaleString("en");

export const count = (n, noun) => `${number(n)} ${noun}${n === 1 ? "" : "s"}`;

export function duration(milliseconds) {
  const seconds = Math.max(0, Math.floor(milliseconds / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 2 * 86400) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86400)} days`;
}

export function Age({ of }) {
  const then = new Date(of);
  return html`<time datetime=${then.toISOString()} title=${then.toLocaleString()}>${duration(useContext(Now) - then)}</time>`;
}

export function Time({ of }) {
  const then = new Date(of);
  return html`<time datetime=${then.toISOString()} title=${then.toLocaleString()}>${then.toLocaleTimeString("en-GB")}</time>`;
}

// The color and the words of each verdict and state.
export const looks = {
  approve: ["good", "Approved"],
  defer: ["wait", "Deferred"],
  deny: ["bad", "Denied"],
  forced: ["other", "Forced"],
  stuck: ["bad round solid", "Stuck"],
  denied: ["bad", "Denied"],
  down: ["bad hollow", "Down"],
  unhealthy: ["other hollow", "Unhealthy"],
  running: ["busy round", "Under way"],
  waiting: ["wait", "Waiting"],
  up: ["good", "Up"],
  clear: ["good", "Clear"],
  problem: ["other", "Needs attention"],
  rest: ["plain", "Idle"],
};

export function Badge({ of }) {
  const [color, words] = looks[of];
  return html`<span class="badge ${color}">${words}</span>`;
}

export const Notice = ({ children }) => html`<p class="notice">${children}</p>`;

export const Empty = ({ children }) => html`<p class="empty">${children}</p>`;

// Loaded shows its child, a function of the view, once the view is there.
export function Loaded({ view, children }) {
  if (!view) return html`<p class="empty loading">Loading…</p>`;
  return view.error ? html`<${Empty}>${view.error}<//>` : children(view);
}

export const Reasons = ({ of }) =>
  (of ?? []).map((r) => html`<span class="reason"><span>${r.message}</span> <code>${r.code}</code></span>`);

const stages = { add: "add", update: "update in place", remove: "stop", release: "delete PVCs", drain: "take out of service" };

// To people a "deployment" is Kubernetes' Deployment.
export const typeWords = (type) => (type === "deployment" ? "update or restart" : type);

export const stepWords = ({ type, stage }) => `${typeWords(type)}: ${stages[stage] ?? stage}`;

// Choice is a row of radio buttons, which the arrow keys move through.
export function Choice({ legend, options, value, onChange, label = (option) => option }) {
  return html`<fieldset class="choice">
    <legend class="unseen">${legend}</legend>
    ${options.map(
      (option) => html`<label key=${option}>
        <input class="unseen" type="radio" name=${legend} value=${option} checked=${option === value} onChange=${() => onChange(option)} />
        <span>${label(option)}</span>
      </label>`,
    )}
  </fieldset>`;
}

export const Search = ({ label, value, onInput }) =>
  html`<input type="search" aria-label=${label} placeholder=${label} value=${value} onInput=${(e) => onInput(e.target.value)} />`;
