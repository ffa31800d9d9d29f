// Where the reader is. All of it is in the address, so every view can be linked to.
import { useEffect, useState } from "./lib/preact.js";

const current = () => Object.fromEntries(new URLSearchParams(location.hash.slice(1)));

export function useRoute() {
  const [route, setRoute] = useState(current);
  useEffect(() => {
    const follow = () => setRoute(current());
    addEventListener("hashchange", follow);
    follow();
    return () => removeEventListener("hashchange", follow);
  }, []);
  return route;
}

// about names an application, and more, as the server and the address want it.
export function about({ cluster, namespace, name }, more = {}) {
  return new URLSearchParams(Object.entries({ cluster, namespace, name, ...more }).filter(([, value]) => value));
}

export const link = (application, more) => `#${about(application, more)}`;
