// The management page. Names and message bodies are untrusted client input, so they are only ever inserted as text nodes.
"use strict";

/**
 * @typedef {{id: number, running: boolean, leads: boolean, own: boolean}} Server
 * @typedef {{name: string, vhost: string, type: string, arguments: object, messages_ready: number, messages_unacknowledged: number,
 *   consumers: number, message_stats: {publish: number, redeliver: number}}} Queue
 * @typedef {{name: string, partitions: number, records: number}} Topic
 * @typedef {{name: string, topic: string, state: string, members: number, lag: number}} Group
 * @typedef {{servers: Server[], blocked: string, queues: Queue[], topics: Topic[], groups: Group[]}} State
 * @typedef {{payload: string, payload_bytes: number, payload_encoding: string, notes: string[], headers: object}} Message
 * @typedef {{name: string, vhost?: string}} Choice a queue or, without a virtual host, a topic
 */

/** We send the credentials ourselves, so that the browser never caches them and cannot attach them to requests from other pages. */
let authorization = basic("guest", "guest");
/** @type {Choice | undefined} */
let chosen;
/** The current contents of each table. A table is re-rendered only if it has changed, so that it keeps the keyboard focus. */
const shown = new Map();
const maxRows = 500;

/** @param {string} id */
const byId = (id) => /** @type {HTMLInputElement} */ (document.getElementById(id));

/** @param {string} user @param {string} password */
function basic(user, password) {
  return "Basic " + btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)));
}

/** @param {string} tag @param {string} className @param {...(string | Node)} children */
function element(tag, className, ...children) {
  const e = Object.assign(document.createElement(tag), { className });
  e.append(...children);
  return e;
}

/** @param {string} method @param {string} path @param {object} [body] */
async function call(method, path, body) {
  const response = await fetch(path, { method, credentials: "omit", headers: { authorization }, body: JSON.stringify(body) }).catch(() => {
    throw new Error("The server is not responding.");
  });
  byId("login").hidden = response.status !== 401;
  byId("main").hidden = response.status === 401;
  const result = response.status === 204 ? undefined : await response.json();
  if (!response.ok) throw new Error(response.status === 401 ? "Log in with your user name and password." : result.reason);
  return result;
}

/** @param {string} text */
function showProblem(text) {
  Object.assign(byId("problem"), { hidden: !text, textContent: text });
}

/**
 * @template {{name: string}} T
 * @param {string} id @param {T[]} all @param {string} empty
 * @param {(item: T) => (string | number | Choice)[]} cells
 */
function showTable(id, all, empty, cells) {
  const matching = all.filter((item) => item.name.toLowerCase().includes(byId("filter").value.toLowerCase()));
  const rows = matching.slice(0, maxRows).map(cells);
  const note = all.length === 0 ? empty : rows.length < all.length ? `Showing ${rows.length} of ${all.length}. Change the filter to see the others.` : "";
  const content = JSON.stringify([rows, note]);
  if (shown.get(id) === content) return;
  shown.set(id, content);
  byId(id).replaceChildren(...rows.map((row) => element("tr", "", ...row.map(cell))));
  if (note) byId(id).append(element("tr", "", Object.assign(element("td", "note", note), { colSpan: 7 })));
}

/** @param {string | number | Choice} value */
function cell(value) {
  if (typeof value === "number") return element("td", "number", value.toLocaleString("en"));
  if (typeof value === "string") return element("td", "", value);
  const button = element("button", "", value.name);
  button.onpointerdown = button.onclick = () => act(async () => ((chosen = value), "")); // a refresh may replace the row before the click completes
  return element("td", "", button);
}

/** @param {State} state */
function show(state) {
  byId("servers").replaceChildren(...state.servers.map((s) => {
    const role = !s.running ? "silent" : s.leads ? "leader" : "follower";
    return element("li", role, `server ${s.id}: ${s.running ? role : "unreachable"}${s.own ? " (this server)" : ""}`);
  }));
  const led = state.servers.some((s) => s.leads && s.running);
  showProblem(!led ? "There is no leader, so these numbers may be out of date." : state.blocked && `Publishers are blocked: ${state.blocked}.`);
  showTable("queues", state.queues, "No client has declared a queue.", (q) => [
    { name: q.name, vhost: q.vhost }, q.vhost, q.messages_ready, q.messages_unacknowledged, q.consumers, q.message_stats.publish, q.message_stats.redeliver,
  ]);
  showTable("topics", state.topics, "No Kafka client has created a topic.", (t) => [{ name: t.name }, t.partitions, t.records]);
  showTable("groups", state.groups, "No Kafka client has joined a group.", (g) => [g.name, g.topic, g.state, g.members, g.lag]);
  const queue = state.queues.find((q) => q.name === chosen?.name && q.vhost === chosen.vhost);
  byId("details").textContent = Object.entries(queue?.arguments ?? {}).map(([name, value]) => `${name}: ${JSON.stringify(value)}`).join(", ");
}

async function refresh() {
  await call("GET", "page/state").then(show, (error) => showProblem(error.message));
}

/** Passes the name in the URL query, because browsers normalise the names . and .. out of a path. @param {Choice} choice */
const pathOf = (choice) => `page/${choice.vhost ? "queue" : "topic"}?${new URLSearchParams({ name: choice.name, vhost: choice.vhost ?? "" })}`;

/** @param {Message} m */
function message(m) {
  const headers = Object.entries(m.headers).map(([name, value]) => `${name}: ${JSON.stringify(value)}`);
  const length = `${m.payload_bytes} bytes${m.payload_encoding === "base64" ? ", shown in base64" : ""}`;
  return element("li", "", element("small", "", [...m.notes, length, ...headers].join(" · ")), element("pre", "", m.payload));
}

/** Runs an action on the selected queue or topic, and then shows its messages. @param {() => Promise<string>} action returns a status message */
async function act(action) {
  try {
    byId("done").textContent = await action();
    const choice = /** @type {Choice} */ (chosen);
    byId("chosen").hidden = false;
    byId("title").textContent = choice.vhost ? `${choice.name} in ${choice.vhost}: first messages` : `${choice.name}: latest records`;
    byId("messages").replaceChildren();
    /** @type {Message[]} */
    const messages = await call("GET", pathOf(choice));
    if (choice === chosen) byId("messages").replaceChildren(...(messages.length ? messages.map(message) : [element("li", "note", "No messages.")]));
  } catch (error) {
    byId("done").textContent = /** @type {Error} */ (error).message;
  }
  await refresh();
}

byId("login").onsubmit = (event) => {
  event.preventDefault();
  authorization = basic(byId("user").value, byId("password").value);
  refresh();
};
byId("publish").onsubmit = (event) => {
  event.preventDefault();
  act(async () => (chosen && (await call("POST", pathOf(chosen), { payload: byId("body").value })), "Published."));
};
byId("purge").onclick = () => {
  const choice = chosen;
  if (choice && confirm(`Delete all waiting messages in ${choice.name}?`)) act(async () => (await call("DELETE", pathOf(choice)), "Purged."));
};
byId("reload").onclick = () => act(async () => "");
byId("filter").oninput = refresh;

(async function poll() {
  if (!document.hidden && byId("login").hidden) await refresh();
  setTimeout(poll, 1000);
})();
