// Optional additions to the pages of a store: the theme, and following a served store.
"use strict";
(() => {
  const REFRESH_INTERVAL = 2000;
  const REQUEST_TIMEOUT = 30000;

  // Theme: the system's setting, until the reader chooses another. Storage may be unavailable.
  const root = document.documentElement;
  try {
    const stored = localStorage.getItem("tribunal-theme");
    if (stored === "dark" || stored === "light") root.dataset.theme = stored;
  } catch { /* the system's setting applies */ }
  const themeButton = document.getElementById("theme");
  themeButton.hidden = false;
  themeButton.addEventListener("click", () => {
    const system = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
    root.dataset.theme = (root.dataset.theme || system) === "dark" ? "light" : "dark";
    try { localStorage.setItem("tribunal-theme", root.dataset.theme); } catch { /* not saved */ }
  });

  if (!("live" in document.body.dataset) || location.protocol !== "http:") return;

  // The server renders the page again, and its content replaces the shown one if it has changed.
  const content = document.getElementById("content");
  const connection = document.getElementById("connection");
  let shown = content.innerHTML;
  const controls = () => Array.from(content.querySelectorAll("a, button, input, [tabindex]"));
  const identity = (it) => `${it.tagName} ${it.getAttribute("href")} ${it.value} ${it.defaultChecked}`;

  // Keeps the selected runs, the focus and the scroll positions.
  function replace(fresh) {
    const before = new Map(controls().map((it) => [identity(it), [it.checked, it.scrollTop]]));
    const focused = identity(document.activeElement);
    content.replaceChildren(...fresh.childNodes);
    for (const control of controls()) {
      const [checked, scrollTop] = before.get(identity(control)) || [];
      if (checked !== undefined) control.checked = checked;
      if (scrollTop) control.scrollTop = scrollTop;
    }
    controls().find((it) => identity(it) === focused)?.focus({ preventScroll: true });
  }

  async function refresh() {
    const response = await fetch(location.href, { signal: AbortSignal.timeout(REQUEST_TIMEOUT) });
    if (!response.ok) return "no longer in the store";
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    const fresh = page.getElementById("content");
    if (fresh.innerHTML === shown) return "live";
    if (!getSelection().isCollapsed) return "paused while text is selected";
    shown = fresh.innerHTML;
    replace(fresh);
    return "live";
  }

  async function follow() {
    if (!document.hidden) {
      const state = await refresh().catch(() => "the server does not answer");
      if (connection.textContent !== state) connection.textContent = state;
    }
    setTimeout(follow, REFRESH_INTERVAL);
  }
  connection.textContent = "live";
  setTimeout(follow, REFRESH_INTERVAL);
})();
