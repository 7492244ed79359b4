"use strict";
// What all scripts of the page share. They are classic scripts, because modules don't work from
// file://, and put their functions into this object.
const play = {};

(() => {
  // call asks the engine: see Engine in package play for the names. It resolves to the result or
  // rejects with a sentence for the user. Calls wait until the engine is ready.
  let connected;
  const engine = new Promise((resolve) => { connected = resolve; });
  play.connect = (call) => { play.live = true; connected(call); };
  play.live = false;
  play.call = async (name, values) => (await engine)(name, values || {});

  // linkVersion is links.Version. A test compares them.
  play.linkVersion = 8;

  // newLink returns the link of a new run, as NewLink in package play does. Semicolons separate the settings.
  play.newLink = (scenario, protocol, seed, settings = "") => `${scenario}/${protocol}/${seed}?v=${play.linkVersion}${settings && `&set=${settings}`}`;

  // make returns an element. Attributes that are functions are listeners; children are elements or
  // text. Text always stays text.
  play.make = (tag, attributes, ...children) => {
    const element = document.createElement(tag);
    for (const [name, value] of Object.entries(attributes || {})) {
      if (typeof value === "function") element.addEventListener(name, value);
      else if (value !== undefined && value !== false) element.setAttribute(name, value === true ? "" : value);
    }
    element.append(...children);
    return element;
  };

  // button returns a button. A key is shown in its tooltip; keyboard.js handles it.
  play.button = (label, does, { key, ...attributes } = {}) => {
    const button = play.make("button", { type: "button", title: key && `${label} (${key})`, ...attributes }, label);
    button.onclick = does;
    return button;
  };

  // fill replaces the children of an element. A button that looks the same stays, and does what the new one would
  // do. Otherwise a click would be lost if the page changed between the press and the release.
  play.fill = (parent, children) => {
    const old = new Set(parent.childNodes);
    const wanted = children.map((child) => {
      const same = child.onclick && [...old].find((other) => other.isEqualNode(child));
      if (!same) return child;
      old.delete(same);
      same.onclick = child.onclick;
      return same;
    });
    for (const child of old) child.remove();
    wanted.forEach((child, i) => {
      const now = parent.childNodes[i];
      if (!now) parent.append(child);
      else if (now !== child) now.before(child);
    });
  };

  // swatch returns a sample of the colour of a part of a time.
  play.swatch = ({ colour, pattern }) => play.make("i", { class: `swatch ${pattern}-fill`, style: `background-color: ${colour}` });

  // say shows a sentence below the pictures, and screen readers read it out.
  play.say = (text, bad, line = play.find("#said")) => {
    if (line.textContent !== text) line.textContent = text;
    line.classList.toggle("bad", Boolean(bad));
  };

  // complain shows what went wrong, until the user does something else.
  play.complain = (text) => {
    const line = play.find("#problem");
    line.hidden = !text;
    play.setText(line, text);
  };

  play.find = (selector) => document.querySelector(selector);

  // setText changes the text of an element only if it is different, so that nothing is laid out again.
  play.setText = (element, text) => { if (element.textContent !== text) element.textContent = text; };

  // countUntil returns how many items of a sorted list have a value up to a limit.
  play.countUntil = (list, limit, valueOf) => {
    let low = 0, high = list.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (valueOf(list[middle]) <= limit) low = middle + 1; else high = middle;
    }
    return low;
  };

  play.seconds = (ns) => `${(ns / 1e9).toFixed(6)} s`;
  play.short = (ns) => (ns >= 1e9 ? `${+(ns / 1e9).toFixed(2)} s` : ns >= 1e6 ? `${+(ns / 1e6).toFixed(1)} ms` : `${Math.round(ns / 1e3)} µs`);
})();
