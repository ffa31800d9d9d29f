// The frame of the page: header, connection, and the choice of the view.
import { html, render, useEffect, useRef } from "./lib/preact.js";
import { Application, tabOf } from "./application.js";
import { Applications } from "./applications.js";
import { Now } from "./parts.js";
import { about, useRoute } from "./route.js";
import { useLive } from "./server.js";

function Console() {
  const route = useRoute();
  const subject = String(about(route));
  const views = route.name ? ["application", tabOf(route).view] : ["applications"];
  const live = useLive(subject, views, about(route, { pod: route.pod }));
  const main = useRef();
  const shown = useRef(subject);
  useEffect(() => {
    document.title = route.name ? `${route.name} · ${tabOf(route).title} · Assent` : "Assent";
    // A screen reader notices a new page only when the focus moves.
    if (shown.current !== subject) main.current.focus();
    shown.current = subject;
  }, [subject, route.tab]);
  const [color, words] = live.lost ? ["bad", "No connection. Trying again…"] : live.now ? ["good", "Live"] : ["plain", "Connecting…"];
  return html`<header class="top">
      <a class="brand" href="#"><img src="icon.svg" alt="" width="22" height="22" />Assent</a>
      <span class="connection ${color}" role="status">${words}</span>
    </header>
    <main ref=${main} tabindex="-1">
      <${Now.Provider} value=${Date.parse(live.now)}>
        ${route.name ? html`<${Application} key=${subject} route=${route} live=${live} />` : html`<${Applications} view=${live.applications} />`}
      <//>
    </main>`;
}

document.body.replaceChildren();
render(html`<${Console} />`, document.body);
