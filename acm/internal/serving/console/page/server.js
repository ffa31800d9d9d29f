// What the page asks the ACM.
import { useEffect, useState } from "./lib/preact.js";

const retryMilliseconds = 2000;

// useLive follows views. The server sends only those that changed. What was sent about another subject is dropped.
export function useLive(subject, views, parameters) {
  const [state, setState] = useState({});
  const address = `api/events?${views.map((view) => `view=${view}`).join("&")}&${parameters}`;
  useEffect(() => {
    let source, retry;
    const close = () => {
      clearTimeout(retry);
      source?.close();
    };
    const open = () => {
      close();
      // A browser has six connections for all tabs of one server.
      if (document.hidden) return;
      source = new EventSource(address);
      source.onmessage = ({ data }) =>
        setState((before) => ({ ...(before.subject === subject && before), ...JSON.parse(data), subject, lost: false }));
      // EventSource does not try again after an error status, which a full or stopping server gives.
      source.onerror = () => {
        close();
        setState((before) => ({ ...before, lost: true }));
        retry = setTimeout(open, retryMilliseconds);
      };
    };
    open();
    document.addEventListener("visibilitychange", open);
    return () => {
      close();
      document.removeEventListener("visibilitychange", open);
    };
  }, [address]);
  return state.subject === subject ? state : { now: state.now, lost: state.lost };
}

// ask gives the answer, or {error}.
export async function ask(address, options) {
  try {
    const response = await fetch(address, options);
    return response.ok ? await response.json() : { error: await response.text() };
  } catch {
    return { error: "The ACM does not answer. Is the port-forward still running?" };
  }
}

// useView asks for a view once, and again when the version changes.
export function useView(view, parameters, version) {
  const [state, setState] = useState({});
  const address = `api/views/${view}?${parameters}`;
  useEffect(() => {
    let wanted = true;
    ask(address).then((body) => wanted && setState({ address, body }));
    return () => (wanted = false);
  }, [address, version]);
  return state.address === address ? state.body : undefined;
}
