// The console's page (docs/internals/decisions/0016-console.md). The server draws everything. This script puts the parts in their
// place, opens the dialog with the faults, and sends orders.

const part = id => document.getElementById(id);

/** Shows that the user has started the console. It stands behind the '#' of the address, and stays in memory. */
const token = location.hash.slice(1);

const again = "Type 'suanpan console', and open the address that it prints.";

/** Sends a request. If it fails, the error has a text for people. */
async function ask(path, method = 'GET', order) {
  const headers = {'X-Suanpan-Token': token};
  if (order) headers['Content-Type'] = 'application/json';
  let answer;
  try {
    answer = await fetch(path, {method, headers, body: order && JSON.stringify(order)});
  } catch {
    throw new Error(`The console does not answer. ${again}`);
  }
  if (answer.ok) return answer;
  const {error} = await answer.json().catch(() => ({}));
  throw Object.assign(new Error(error ?? `The console has refused this (${answer.status}).`), {status: answer.status});
}

// What the server sends

async function watch() {
  let pause = 500;
  for (;;) {
    try {
      const events = await ask('/events');
      pause = 500;
      await read(events.body);
    } catch (error) {
      // The token belongs to an earlier console. No new try would help.
      if (error.status === 403) return say(error.message);
    }
    say(`This page stands still: the console has ended. ${again}`);
    await new Promise(done => setTimeout(done, pause));
    pause = Math.min(2 * pause, 10_000);
  }
}

/** Reads events until the server ends. An empty line ends each of them. */
async function read(stream) {
  const reader = stream.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (;;) {
    const {value, done} = await reader.read();
    if (done) return;
    const events = (rest + value).split('\n\n');
    rest = events.pop();
    for (const event of events) if (event.startsWith('data:')) show(JSON.parse(event.slice(5)));
  }
}

/** Says why the page stands still. An empty text means that it is live. */
function say(text) {
  part('trouble').textContent = text;
  document.body.classList.toggle('ended', text !== '');
}

/** Replaces the content of some sections. */
function show(sections) {
  say('');
  part('main').hidden = false;
  for (const [id, html] of Object.entries(sections)) {
    const fresh = document.createElement('template');
    fresh.innerHTML = html;
    patch(part(id), fresh.content);
  }
  // The first gauge is the state of the cluster. The payments beside it change too often to be read aloud.
  const state = part('health').firstElementChild;
  const text = state?.textContent.trim().replace(/\s+/g, ' ') ?? '';
  if (part('spoken').textContent !== text) part('spoken').textContent = text;
  document.title = `${state?.querySelector('.value')?.textContent ?? 'console'} · Suanpan`;
}

/** Makes the children of `old` equal to those of `fresh`. What stays keeps the focus. */
function patch(old, fresh) {
  let place = old.firstChild;
  const removeUntil = end => {
    while (place !== end) {
      const gone = place;
      place = place.nextSibling;
      gone.remove();
    }
  };
  for (const next of [...fresh.childNodes]) {
    const isSame = node => node.nodeName === next.nodeName && node.dataset?.key === next.dataset?.key;
    let twin = place;
    while (twin && !isSame(twin)) twin = twin.nextSibling;
    if (!twin) {
      old.insertBefore(next, place);
      continue;
    }
    removeUntil(twin);
    place = twin.nextSibling;
    if (next.nodeType === Node.ELEMENT_NODE) {
      for (const {name} of [...twin.attributes]) if (!next.hasAttribute(name)) twin.removeAttribute(name);
      for (const {name, value} of next.attributes) {
        if (twin.getAttribute(name) !== value) twin.setAttribute(name, value);
      }
      patch(twin, next);
    } else if (twin.data !== next.data) {
      twin.data = next.data;
    }
  }
  removeUntil(null);
}

// Faults

/** Name, what happens, the words on the button, and the fault as a scenario has it. */
const nodeFaults = [
  ['Kill', 'The process ends at once.', 'Kill', at => ({kill: at})],
  ['Freeze', 'The process stands still. Its connections stay open.', 'Freeze', at => ({pause: at})],
  ['Power off', 'The machine falls silent, and its process is lost.', 'Power off', at => ({powerOff: at})],
  ['Restart', 'The process stops in order, and starts again.', 'Restart', at => ({restart: at})],
  ['Cut off', 'No message passes to other nodes, or from them.', 'Cut off', at => ({partition: at})],
  ['Slow links', 'Messages between nodes take 50 ms longer.', 'Slow the links of',
    at => ({slow: {node: at, delay: '50ms'}})],
  ['Slow disk', 'Each sync takes 20 ms longer.', 'Slow the disk of', at => ({disk: {node: at, slow: '20ms'}})],
  ['Stalled disk', 'No operation of the disk ends.', 'Stall the disk of', at => ({disk: {node: at, stall: '1s'}})],
];
const linkFaults = [
  ['Cut', 'Nothing passes. The connections stay open.', 'Cut the links between', (from, to) => ({partition: {from, to}})],
  ['Slow', 'Messages take 50 ms longer.', 'Slow the links between',
    (from, to) => ({slow: {from, to, delay: '50ms'}})],
  ['Break', 'The connections break, again each time they come back.', 'Break the links between',
    (from, to) => ({reset: {from, to}})],
];
/** These work on every cluster. The others need nodes that take faults. */
const processFaults = ['kill', 'pause', 'powerOff', 'restart'];

/** What the button in the dialog causes. */
let order = null;

function make(name, properties, ...children) {
  const element = Object.assign(document.createElement(name), properties);
  element.append(...children);
  return element;
}

function openDialog(element) {
  const {target, link, name} = element.dataset;
  const ends = link ? link.split(' ') : [target];
  // The server explains here how nodes learn to take faults. If they do already, there is no such element.
  const gates = part('gates')?.textContent ?? '';
  const choices = (link ? linkFaults : nodeFaults).map(([title, about, words, fault]) => {
    const meant = fault(...ends);
    const disabled = gates !== '' && !processFaults.includes(Object.keys(meant)[0]);
    const input = make('input', {type: 'radio', name: 'fault', disabled});
    input.addEventListener('change', () => foresee(meant, `${words} ${name}`));
    return make('label', {}, input, make('b', {textContent: title}), make('span', {textContent: about}));
  });
  part('dialog-title').textContent = name;
  part('dialog-state').textContent = element.querySelector('title').textContent;
  part('choices').replaceChildren(...choices, make('p', {className: 'soft', textContent: gates}));
  part('foreseen').replaceChildren();
  part('dialog-refused').textContent = '';
  part('cause').textContent = 'Break';
  part('cause').disabled = true;
  part('dialog').showModal();
  part('choices').querySelector('input:enabled')?.click();
}

/** Asks what a fault would break. Only then can the user cause it. */
async function foresee(fault, words) {
  order = fault;
  part('cause').textContent = words;
  part('cause').disabled = true;
  part('dialog-refused').textContent = '';
  try {
    const {effects} = await (await ask('/faults/plan', 'POST', fault)).json();
    // The user may have chosen another fault meanwhile.
    if (order !== fault) return;
    const lines = effects.length > 0 ? effects : ['The console foresees no harm.'];
    part('foreseen').replaceChildren(make('ul', {}, ...lines.map(text => make('li', {textContent: text}))));
    part('cause').disabled = false;
  } catch (error) {
    if (order !== fault) return;
    part('foreseen').replaceChildren();
    part('dialog-refused').textContent = error.message;
  }
}

part('order').addEventListener('submit', async event => {
  event.preventDefault();
  part('cause').disabled = true;
  try {
    await ask('/faults', 'POST', order);
    part('dialog').close();
  } catch (error) {
    part('dialog-refused').textContent = error.message;
    part('cause').disabled = false;
  }
});
part('cancel').addEventListener('click', () => part('dialog').close());
part('dialog').addEventListener('click', event => {
  // The form covers the dialog, so this click was beside it.
  if (event.target === part('dialog')) part('dialog').close();
});

// Clicks on what the server has drawn

/** Opens the report of a run in a new tab. */
async function openReport(name) {
  const answer = await ask(`/runs/${encodeURIComponent(name)}`);
  const report = new DOMParser().parseFromString(await answer.text(), 'text/html');
  // The new tab inherits the policy of this page, which allows no style inside a page. The console's style has the same
  // rules.
  for (const own of report.querySelectorAll('style, meta[http-equiv]')) own.remove();
  report.head.insertAdjacentHTML('beforeend', `<link rel="stylesheet" href="${location.origin}/console.css">`);
  const page = new Blob(['<!doctype html>', report.documentElement.outerHTML], {type: 'text/html'});
  open(URL.createObjectURL(page));
}

async function press(element) {
  const {heal, run} = element.dataset;
  if (heal) {
    await ask(heal === 'all' ? '/faults' : `/faults/${heal}`, 'DELETE');
  } else if (run) {
    await openReport(run);
  } else {
    openDialog(element);
  }
}

document.addEventListener('click', async event => {
  const element = event.target.closest('[data-target], [data-link], [data-heal], [data-run]');
  if (!element) return;
  part('refused').textContent = '';
  element.disabled = 'heal' in element.dataset;
  try {
    await press(element);
  } catch (error) {
    part('refused').textContent = error.message;
  }
  element.disabled = false;
});
document.addEventListener('keydown', event => {
  const isButton = event.target.getAttribute?.('role') === 'button';
  if (!isButton || event.repeat || !['Enter', ' '].includes(event.key)) return;
  event.preventDefault();
  event.target.dispatchEvent(new MouseEvent('click', {bubbles: true}));
});

part('payment').addEventListener('submit', async event => {
  event.preventDefault();
  part('story').textContent = 'The console asks the nodes.';
  try {
    const answer = await ask(`/payment/${encodeURIComponent(part('payment-id').value.trim())}`);
    part('story').innerHTML = await answer.text();
  } catch (error) {
    part('story').textContent = error.message;
  }
});

// A new address has a new token.
addEventListener('hashchange', () => location.reload());
if (token) {
  watch();
} else {
  say("This address is not complete. Open the whole one that 'suanpan console' has printed, with all behind the #.");
}
