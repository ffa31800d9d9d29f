// The map of pods by zone and node. It is one tab stop, and the arrow keys move within it.
import { Component, html, useMemo, useState } from "./lib/preact.js";
import { Choice, Empty, Search, count, looks, number } from "./parts.js";
import { link } from "./route.js";

// With more pods than this, a pod is a small square without words.
const mostWithWords = 48;

// Shapes differ as well as colors, for readers who do not tell the colors apart.
const palette = ["busy round", "good", "other hollow", "wait", "bad round", "plain hollow"];
const roles = { leader: "busy round", follower: "good", learner: "wait", observer: "other hollow", arbiter: "other round" };

// legendOf gives the color, the words and the number of pods for each value of a field.
function legendOf(pods, by) {
  const counts = new Map();
  for (const pod of pods) counts.set(pod[by] ?? "", (counts.get(pod[by] ?? "") ?? 0) + 1);
  const lookOf = (value, i) => {
    if (by === "state") return looks[value];
    if (!value) return ["plain", "unknown"];
    return [by === "role" ? (roles[value] ?? "plain") : palette[i % palette.length], value];
  };
  return new Map([...counts.keys()].sort().map((value, i) => [value, [...lookOf(value, i), counts.get(value)]]));
}

const describe = (pod) => [pod.name, looks[pod.state][1], pod.role, pod.revision && `revision ${pod.revision}`].filter(Boolean).join(", ");

// Node is drawn again only when something in it changed: a map may have 10,000 pods, and few change at once.
class Node extends Component {
  shouldComponentUpdate(next) {
    return next.print !== this.props.print;
  }

  render({ route, node, colors, stop, dense }) {
    return html`<div class="node" role="group" aria-label="Node ${node.name || "unknown"}">
      <h4>${node.name || "No node"} ${node.note && html`<span class="badge wait">${node.note}</span>`}</h4>
      <div class="pods">
        ${node.pods.map(
          (pod, i) => html`<a key=${pod.name} class="pod ${colors[i]}" data-pod=${pod.name} tabindex=${pod.name === stop ? 0 : -1}
            href=${link(route, { tab: "decisions", pod: pod.name })} title=${dense ? describe(pod) : undefined}>
            ${!dense && html`<strong>${pod.name}</strong> <span>${looks[pod.state][1]}</span>
              <small>${[pod.role, pod.revision].filter(Boolean).join(" · ")}</small>`}
          </a>`,
        )}
      </div>
    </div>`;
  }
}

function move(event) {
  const from = event.target.closest(".pod");
  if (!from || event.altKey || event.metaKey || event.ctrlKey) return;
  const all = (selector) => [...event.currentTarget.querySelectorAll(selector)];
  const beside = (selector, by) => {
    const list = all(selector);
    return list[list.indexOf(from.closest(selector)) + by];
  };
  const target = {
    ArrowRight: () => beside(".pod", 1),
    ArrowLeft: () => beside(".pod", -1),
    ArrowDown: () => beside(".node", 1)?.querySelector(".pod"),
    ArrowUp: () => beside(".node", -1)?.querySelector(".pod"),
    Home: () => all(".pod")[0],
    End: () => all(".pod").at(-1),
  }[event.key];
  if (!target) return;
  event.preventDefault();
  target()?.focus();
}

function filtered(zones, text) {
  const has = (...words) => words.some((word) => word?.toLowerCase().includes(text));
  const podsOf = (node) => (has(node.name) ? node.pods : node.pods.filter((p) => has(p.name, p.role, p.revision, looks[p.state][1])));
  return zones
    .map((zone) => ({ ...zone, nodes: zone.nodes.map((node) => ({ ...node, pods: podsOf(node) })).filter((node) => node.pods.length) }))
    .filter((zone) => zone.nodes.length);
}

const podsIn = (zones) => zones.flatMap((zone) => zone.nodes.flatMap((node) => node.pods));

export function PodMap({ route, zones }) {
  const [by, setBy] = useState("state");
  const [filter, setFilter] = useState("");
  const [focused, setFocused] = useState();
  const legend = useMemo(() => legendOf(podsIn(zones), by), [zones, by]);
  const shown = useMemo(() => filtered(zones, filter.trim().toLowerCase()), [zones, filter]);
  const pods = useMemo(() => podsIn(shown), [shown]);
  const dense = pods.length > mostWithWords;
  const current = pods.find((pod) => pod.name === focused);
  const stop = (current ?? pods[0])?.name;
  const drawn = useMemo(() => {
    const draw = (node) => {
      const colors = node.pods.map((pod) => legend.get(pod[by] ?? "")[0]);
      const props = { node, colors, dense, stop: node.pods.some((pod) => pod.name === stop) ? stop : "" };
      return html`<${Node} key=${node.name} route=${route} ...${props} print=${JSON.stringify(props)} />`;
    };
    return shown.map(
      (zone) => html`<div class="zone card" key=${zone.name}>
        <h3>${zone.name || "No zone"} <small>${count(podsIn([zone]).length, "pod")}</small></h3>
        <div class="nodes">${zone.nodes.map(draw)}</div>
      </div>`,
    );
  }, [shown, legend, stop]);
  if (!zones.length) {
    return html`<section><h2>Pods</h2><${Empty}>No pods are known. The ACM collects facts from an application's first request until an hour after its last.<//></section>`;
  }
  return html`<section>
    <div class="bar">
      <h2>Pods</h2>
      <${Choice} legend="Color by" options=${["state", "role", "revision"]} value=${by} onChange=${setBy} label=${(o) => `By ${o}`} />
      <${Search} label="Find a pod, node or state" value=${filter} onInput=${setFilter} />
    </div>
    <ul class="legend" aria-label="Legend">
      ${[...legend.values()].map(([color, words, n]) => html`<li><i class=${color}></i>${words} <small>${number(n)}</small></li>`)}
    </ul>
    <div class="map ${dense ? "dense" : ""}" role="group" aria-label="Pods by zone and node. The arrow keys move between pods."
      onKeyDown=${move} onFocusIn=${(e) => setFocused(e.target.dataset.pod)}>${drawn}</div>
    ${dense && current && html`<p class="focused card" aria-hidden="true">${describe(current)}</p>`}
    ${!pods.length && html`<${Empty}>No pod matches.<//>`}
  </section>`;
}
