// The console's page (docs/internals/tools.md#the-console). The server draws everything. This script replaces the
// sections, opens the dialog with faults or changes of the nodes, and sends commands.

const part = id => document.getElementById(id);

/** Shows that the user has started the console. It stands behind the '#' of the address, and stays in memory. */
const token = location.hash.slice(1);

const again = "Type 'suanpan console', and open the address that it prints.";

/** Sends a request. If it fails, the error has a text for people. */
async function request(path, method = 'GET', command) {
  const headers = {'X-Suanpan-Token': token};
  if (command) headers['Content-Type'] = 'application/json';
  let response;
  try {
    response = await fetch(path, {method, headers, body: command && JSON.stringify(command)});
  } catch {
    throw new Error(`The console does not respond. ${again}`);
  }
  if (response.ok) return response;
  const {error} = await response.json().catch(() => ({}));
  const {status} = response;
  throw Object.assign(new Error(error ?? `The console has refused this (${status}).`), {status});
}

// What the server sends

async function watch() {
  let pause = 500;
  for (;;) {
    try {
      const events = await request('/events');
      pause = 500;
      await read(events.body);
    } catch (error) {
      // The token belongs to an earlier console. No new try would help.
      if (error.status === 403) return say(error.message);
    }
    say(`This page is stale: the console has ended. ${again}`);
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

/** Says why the page is stale. An empty text means that it is live. */
function say(text) {
  part('problem').textContent = text;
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
  // The other gauges change too often to be read aloud.
  const state = part('health').querySelector('[data-key=Cluster]');
  const text = state?.textContent.trim().replace(/\s+/g, ' ') ?? '';
  if (part('spoken').textContent !== text) part('spoken').textContent = text;
  document.title = `${state?.querySelector('.value')?.textContent ?? 'console'} · Suanpan`;
}

/** Makes the children of `old` equal to those of `fresh`. What stays keeps the focus. */
function patch(old, fresh) {
  let cursor = old.firstChild;
  const removeUntil = end => {
    while (cursor !== end) {
      const gone = cursor;
      cursor = cursor.nextSibling;
      gone.remove();
    }
  };
  for (const next of [...fresh.childNodes]) {
    const isSame = node => node.nodeName === next.nodeName && node.dataset?.key === next.dataset?.key;
    let twin = cursor;
    while (twin && !isSame(twin)) twin = twin.nextSibling;
    if (!twin) {
      old.insertBefore(next, cursor);
      continue;
    }
    removeUntil(twin);
    cursor = twin.nextSibling;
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

// The dialog

/** Name, what happens, the words on the button, and the fault as a scenario has it. */
const nodeFaults = [
  ['Kill', 'The process ends at once.', 'Kill', at => ({kill: at})],
  ['Pause', 'The process is suspended. Its connections stay open.', 'Pause', at => ({pause: at})],
  ['Power off', 'The machine stops responding, and its process is lost.', 'Power off', at => ({'power-off': at})],
  ['Restart', 'The process shuts down gracefully, and starts again.', 'Restart', at => ({restart: at})],
  ['Partition', 'No message passes to other nodes, or from them.', 'Partition', at => ({partition: at})],
  ['Slow links', 'Messages between nodes take 50 ms longer.', 'Slow the links of',
    at => ({slow: {node: at, delay: '50ms'}})],
  ['Slow disk', 'Each sync takes 20 ms longer.', 'Slow the disk of', at => ({disk: {node: at, slow: '20ms'}})],
  ['Stalled disk', 'No disk operation completes.', 'Stall the disk of', at => ({disk: {node: at, stall: '1s'}})],
];
const linkFaults = [
  ['Partition', 'Nothing passes. The connections stay open.', 'Partition', (from, to) => ({partition: {from, to}})],
  ['Slow', 'Messages take 50 ms longer.', 'Slow the links between',
    (from, to) => ({slow: {from, to, delay: '50ms'}})],
  ['Reset', 'The connections are reset each time they reconnect.', 'Reset the links between',
    (from, to) => ({reset: {from, to}})],
];
const bankFaults = [
  ['Outage', 'The simulated bank responds to no authorisation request.', 'Stop', id => ({kill: `bank:${id}`})],
];
/** These work on every cluster. The others need nodes that take faults. */
const processFaults = ['kill', 'pause', 'power-off', 'restart'];

/** What the dialog's button sends: the path and the body. */
let command = null;

function make(name, properties, ...children) {
  const element = Object.assign(document.createElement(name), properties);
  element.append(...children);
  return element;
}

function offerFaults(element) {
  const {target, link, bank, name} = element.dataset;
  const ends = link ? link.split(' ') : [target ?? bank];
  // The server explains here how nodes learn to take faults. If they do already, there is no such element.
  const gates = bank ? '' : part('gates')?.textContent ?? '';
  const choices = (link ? linkFaults : bank ? bankFaults : nodeFaults).map(([title, about, words, fault]) => {
    const body = fault(...ends);
    const disabled = gates !== '' && !processFaults.includes(Object.keys(body)[0]);
    return {title, about, words: `${words} ${name}`, body, disabled};
  });
  const note = `Faults last until you heal them. Only a restart ends by itself. ${gates}`;
  openDialog('/faults', {title: name, state: element.querySelector('title')?.textContent ?? '', note, choices});
}

/** The server's buttons carry such an offer too (MovePanel.swift). */
function openDialog(path, offer) {
  const choices = offer.choices.map(({title, about, words, body, disabled}) => {
    const input = make('input', {type: 'radio', name: 'choice', disabled: disabled ?? false});
    input.addEventListener('change', () => preview({path, body}, words));
    return make('label', {}, input, make('b', {textContent: title}), make('span', {textContent: about}));
  });
  part('dialog-title').textContent = offer.title;
  part('dialog-state').textContent = offer.state;
  part('dialog-note').textContent = offer.note ?? '';
  part('choices').replaceChildren(...choices);
  part('confirm').classList.toggle('main', offer.isHarmless ?? false);
  choose(null, 'Confirm');
  part('dialog').showModal();
  // No node is chosen for a decommission in advance: a held Enter key would confirm it.
  if (offer.isHarmless !== false) part('choices').querySelector('input:enabled').click();
}

function choose(chosen, words) {
  command = chosen;
  part('confirm').textContent = words;
  part('confirm').disabled = true;
  part('preview').replaceChildren();
  part('dialog-refused').textContent = '';
}

/** Previews the effects of a choice. Only then can the user confirm it. */
async function preview(chosen, words) {
  choose(chosen, words);
  try {
    const {effects} = await (await request(`${chosen.path}/plan`, 'POST', chosen.body)).json();
    // The user may have made another choice meanwhile.
    if (command !== chosen) return;
    const lines = effects.length > 0 ? effects : ['No effect on the shards is expected.'];
    part('preview').replaceChildren(make('ul', {}, ...lines.map(text => make('li', {textContent: text}))));
    part('confirm').disabled = false;
  } catch (error) {
    if (command === chosen) part('dialog-refused').textContent = error.message;
  }
}

part('command').addEventListener('submit', async event => {
  event.preventDefault();
  part('confirm').disabled = true;
  try {
    await request(command.path, 'POST', command.body);
    part('dialog').close();
  } catch (error) {
    part('dialog-refused').textContent = error.message;
    part('confirm').disabled = false;
  }
});
part('cancel').addEventListener('click', () => part('dialog').close());
part('dialog').addEventListener('click', event => {
  // The form covers the dialog, so this click was beside it.
  if (event.target === part('dialog')) part('dialog').close();
});

// Clicks on what the server has drawn

async function press(element) {
  const {heal, load, pay, post, offer, trace: id} = element.dataset;
  if (heal) {
    await request(heal === 'all' ? '/faults' : `/faults/${heal}`, 'DELETE');
  } else if (load) {
    await (load === 'stop' ? request('/load', 'DELETE') : request('/load', 'POST', {rate: Number(load)}));
  } else if (pay !== undefined) {
    await trace((await (await request('/payments', 'POST', {})).json()).id);
  } else if (post) {
    await request(post, 'POST', {});
  } else if (id) {
    await trace(id);
  } else if (offer) {
    openDialog('/nodes', JSON.parse(offer));
  } else {
    offerFaults(element);
  }
}

/** The elements whose commands are under way. A double click must not pay twice. */
const busy = new Set();

document.addEventListener('click', async event => {
  const element = event.target.closest('[data-target], [data-link], [data-bank], [data-heal], [data-load], '
    + '[data-pay], [data-post], [data-trace], [data-offer]');
  if (!element || busy.has(element)) return;
  // A payment may be over before the second click of a double click.
  if (event.detail > 1 && element.matches('[data-pay], [data-load], [data-post]')) return;
  part('refused').textContent = '';
  busy.add(element);
  try {
    await press(element);
  } catch (error) {
    part('refused').textContent = error.message;
  }
  busy.delete(element);
});
document.addEventListener('keydown', event => {
  const isButton = event.target.getAttribute?.('role') === 'button';
  if (!isButton || event.repeat || !['Enter', ' '].includes(event.key)) return;
  event.preventDefault();
  event.target.dispatchEvent(new MouseEvent('click', {bubbles: true}));
});

async function trace(id) {
  part('payment-id').value = id;
  part('trace').textContent = 'Querying the nodes…';
  try {
    part('trace').innerHTML = await (await request(`/payment/${encodeURIComponent(id)}`)).text();
  } catch (error) {
    part('trace').textContent = error.message;
  }
  part('traced').scrollIntoView({block: 'nearest'});
}

part('payment').addEventListener('submit', event => {
  event.preventDefault();
  trace(part('payment-id').value.trim());
});
part('payment').addEventListener('reset', () => part('trace').replaceChildren());

// A new address has a new token.
addEventListener('hashchange', () => location.reload());
if (token) {
  watch();
} else {
  say("This address is not complete. Open the whole one that 'suanpan console' has printed, with all behind the #.");
}
