// The gateway's page. It uses only the public routes. Strangers write names and texts, so all text becomes text nodes.
const $ = id => document.getElementById(id)
const pause = seconds => new Promise(resolve => setTimeout(resolve, seconds * 1000))
const count = (number, noun) => `${number.toLocaleString('en')} ${noun}${number === 1 ? '' : 's'}`
let participant, position

function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties)
  made.append(...children.filter(Boolean))
  return made
}

const note = (className, text) => element('p', {className}, text)
const button = (text, onclick, more) => element('button', {onclick, ...more}, text)
const buttons = (...all) => element('div', {className: 'buttons'}, ...all)
const show = (card, ...children) => $(card).replaceChildren(...children.filter(Boolean))
// Text from right to left must not reorder its neighbours.
const cell = (text, small, className = '') =>
  element('td', {className}, element('bdi', {}, text), small && element('small', {}, element('bdi', {}, small)))

function table(heads, rows) {
  const head = heads.map(text => element('th', {className: /amount/i.test(text) ? 'amount' : ''}, text))
  const all = element('table', {}, element('tr', {}, ...head))
  for (const cells of rows) all.append(element('tr', {}, ...cells))
  return element('div', {className: 'table', tabIndex: 0}, all)
}

// Minor units may have more digits than a Number keeps.
function amount(units) {
  const [value, scale] = [BigInt(units), 10n ** BigInt(position.decimals)]
  const size = value < 0 ? -value : value
  const fraction = position.decimals ? `.${String(size % scale).padStart(position.decimals, '0')}` : ''
  return `${value < 0 ? '−' : ''}${(size / scale).toLocaleString('en')}${fraction}`
}
const money = units => `${position.currency} ${amount(units)}`
const decimal = units => amount(units).replaceAll(',', '')

function minorUnits(text) {
  const [, whole, fraction = ''] = text.trim().match(/^(\d+)(?:\.(\d+))?$/) ?? []
  if (!whole || fraction.length > position.decimals) throw {detail: `give an amount as in ${decimal(5200)}`}
  return `${BigInt(whole + fraction.padEnd(position.decimals, '0'))}`
}
const total = part => `${count(part.count, 'payment')}, ${money(part.amount)}`

// Throws the gateway's problem details.
async function request(path, body, method = 'POST') {
  const options = body && {method, body}
  const response = await fetch(`/v1/${path}`, options).catch(() => { throw {detail: 'the gateway does not reply'} })
  if (!response.ok) throw await response.json()
  return response
}
const json = async (...parts) => (await request(...parts)).json()

function save(name, content) {
  const href = URL.createObjectURL(new Blob([content], {type: 'text/csv'}))
  element('a', {href, download: name}).click()
  setTimeout(() => URL.revokeObjectURL(href), 60_000)
}

const remarks = list => list?.length && table(['Line', 'Column', 'Remark'],
  list.map(one => [cell(`${one.line ?? ''}`), cell(one.field ?? `${one.column ?? ''}`),
    cell(one.detail.replace(/state its encoding.*/, "choose it under 'Encoding of your files'"))]))
const failure = problem => [note('bad', problem.detail ?? `${problem}`), remarks(problem.errors)]

// Shows a card's work. Its inputs wait meanwhile, so that no late response replaces a newer one.
async function work(card, text, task) {
  const inputs = $(card).parentElement.querySelectorAll('input, form button, [data-format]')
  for (const input of inputs) input.disabled = true
  show(card, note('', text))
  show(card, ...await task().catch(failure))
  for (const input of inputs) input.disabled = false
}

// The bytes are read once. So the clerk confirms what the preview has shown, even if the file changes.
function onFile(input, card, task) {
  $(input).onchange = async () => {
    const [file] = $(input).files
    const type = `text/csv; charset=${$('encoding').value}`
    const read = async () => new Blob([await file.arrayBuffer()], {type})
    if (file) await work(card, `Checking ${file.name}…`, async () => task(file.name, await read()))
    $(input).value = ''
  }
}

// The fields are read once too. An edit takes away a button that would still pay the old ones.
function onForm(form, task) {
  const card = `${form}-result`
  $(form).oninput = () => { if ($(card).querySelector('.pay')) show(card) }
  $(form).onsubmit = event => {
    event.preventDefault()
    const fields = Object.fromEntries(new FormData($(form)))
    work(card, 'Checking…', async () => task(fields, (await json('caller')).day))
  }
}

const shortfall = units => BigInt(units) > BigInt(position.available)
  && note('doubt', `Only ${money(position.available)} are available. What exceeds them will be rejected.`)

async function preview(card, name, bytes) {
  const path = `batches?participant=${participant}&format=json`
  const [{all, open, warnings, rows, needsTotal}] = await Promise.all([json(`${path}&preview=true`, bytes), refresh()])
  const update = () => { pay.disabled = warnings.length > 0 && !consent.checked || needsTotal && !stated.value }
  const consent = element('input', {type: 'checkbox', onchange: update})
  const stated = element('input', {className: 'short', inputMode: 'decimal', oninput: update})
  const query = () => `&confirm=${warnings.length}${needsTotal ? `&total=${encodeURIComponent(stated.value)}` : ''}`
  const pay = button(open.count ? `Pay ${money(open.amount)}` : 'Show the outcomes',
    () => send(card, name, bytes, path + query()), {className: 'pay'})
  update()
  return [element('h3', {}, `${name}: ${total(all)}`),
    table(['To', 'Bank', 'Text and id', 'Amount'], rows.map(row => [
      cell(row.creditor.name, row.creditor.account), cell(`${row.creditor.participant}`), cell(row.text, row.id),
      cell(amount(row.amount), row.outcome, 'amount')])),
    open.count < all.count && note('', `${count(all.count - open.count, 'row')} had an outcome already, and keep it.`),
    open.count && shortfall(open.amount), remarks(warnings),
    warnings.length && element('label', {className: 'doubt'}, consent, ` Pay ${count(warnings.length, 'row')} again`),
    needsTotal && element('label', {className: 'doubt'},
      'The file has no last line end, so it may be cut. Type the total from your own books.', stated),
    buttons(pay, button('Cancel', () => show(card)))]
}

// A single payment is a batch of one row, so it gets the same checks.
function previewSingle(fields, day) {
  // No spreadsheet has rounded a long number that was typed here, and the apostrophe says so.
  const quoted = text => `"${/^\d{16,}$/.test(text) ? "'" : ''}${text.replaceAll('"', '""')}"`
  const file = `date,${Object.keys(fields)}\n${day},${Object.values(fields).map(quoted)}\n`
  return preview('single-result', fields.reference, file)
}

const send = (card, name, bytes, path) => work(card, 'Paying…', async () => {
  const again = [note('doubt', 'Some rows may be paid. Send the same again: no row is paid twice.'),
    buttons(button('Send again', () => send(card, name, bytes, path)))]
  const result = await json(path, bytes).catch(error => error)
  if (!result.file) return [...failure(result), ...[409, 422].includes(result.status) ? [] : again]
  const stem = name.replace(/\.\w+$/, '')
  return [element('h3', {}, name), note('accepted', `Accepted: ${total(result.accepted)}`),
    result.rejected.count && note('rejected', `Rejected: ${total(result.rejected)}`),
    ...result.open.count ? [note('unknown', `No outcome yet: ${total(result.open)}`), ...again] : [],
    buttons(button('Download the outcomes', () => save(`${stem}-outcomes.csv`, result.file), {name: 'outcomes'}),
      result.rejected.count && button('Download the rejected rows',
        () => save(`${stem}-rejected.csv`, result.rejectedFile), {name: 'rejected'}))]
})

async function previewRefund(fields, day) {
  const order = {original: fields.original.trim(), originalAmount: minorUnits(fields.originalAmount),
    amount: minorUnits(fields.amount), currency: position.currency}
  const reference = fields.reference.trim()
  const id = `${participant}-${participant}-${day}-${reference}`
  // The cluster keeps a payment for fewer days than it can be refunded.
  const {debtor, refunds = [], refunded} = await json(`payments/${encodeURIComponent(order.original)}`)
    .catch(error => { if (error.status === 410) return {}; throw error })
  // After midnight, the same reference gives another id. It still means the same refund.
  const earlier = refunds.find(one => one.id.replace(/^(\d+-){3}/, '') === reference)
  if (earlier) return [note('doubt', `This reference has refunded ${money(earlier.amount)} already, as ${earlier.id}.`)]
  const payer = [debtor?.name, debtor?.account, `bank ${order.original.split('-')[0]}`].filter(Boolean).join(', ')
  return [element('h3', {}, `${money(order.amount)} go back to `, element('bdi', {}, payer)), shortfall(order.amount),
    refunded && note('doubt', `${money(refunded)} of this credit are refunded already.`),
    buttons(button(`Refund ${money(order.amount)}`, () => refund(id, order), {className: 'pay'}),
      button('Cancel', () => show('refund-result')))]
}

const refund = (id, order) => work('refund-result', 'Refunding…', async () => {
  const result = await json(`refunds/${encodeURIComponent(id)}`, JSON.stringify(order), 'PUT').catch(error => error)
  if (result.status === 'accepted') return [note('accepted', `Refunded: ${money(result.amount)}, as ${id}`)]
  if (result.status === 'rejected') return [note('rejected', `Rejected: ${result.outcome}`)]
  if (result.code === 'originalUnverified') {
    const [from, to] = [0, 1].map(() => element('input', {className: 'short'}))
    const party = ({value}) => value ? {account: value} : null
    const confirmed = () => ({...order, confirmUnverified: true, debtor: party(from), creditor: party(to)})
    return [note('doubt', 'The network no longer has the day of this credit. Refund it only if your books have it.'),
      buttons(element('label', {}, 'From the account', from), element('label', {}, 'To the account', to)),
      buttons(button('My books have it', () => refund(id, confirmed()), {className: 'pay'}))]
  }
  if (result.code === 'possibleDuplicate') {
    return [note('doubt', 'A refund with this reference was sent on another day, so this one is not made. '
      + 'Look for the first one in your statement.')]
  }
  if (result.status < 429) return failure(result)
  return [note('doubt', 'The refund may be made. Send the same again: it is not made twice.'),
    buttons(button('Send again', () => refund(id, order)))]
})

function chooseRefund(payment, units = payment.amount) {
  const fields = $('refund').elements
  fields.original.value = payment.id
  fields.originalAmount.value = decimal(payment.amount)
  fields.amount.value = decimal(units)
  $('refund').oninput()
  fields.reference.focus()
}

const statement = () => `statements/${participant}/${Number($('window').value)}`

async function reconcile(name, bytes) {
  const path = `${statement()}/reconciliation?partial=${$('partial').checked}`
  const {payments, listed, differences, findings, otherColumns} = await json(path, bytes)
  const verdict = `${differences ? count(differences, 'difference') : 'no difference'}. `
    + `The statement has ${count(payments, 'payment')}, the file ${listed.toLocaleString('en')}.`
  return [note(differences ? 'bad' : 'good', `Window ${$('window').value} and ${name}: ${verdict}`),
    otherColumns.length && element('small', {}, `Not compared: ${otherColumns.join(', ')}`),
    differences && table(['Finding', 'Payment', 'Line', 'Your amount', 'Booked amount'], findings.map(one => [
      cell(one.kind), cell(one.id), cell(`${one.line ?? ''}`),
      ...[one.ownAmount, one.bookedAmount].map(units => cell(units && amount(units), '', 'amount'))]))]
}

// Asks for the reason, and tells the payer's side that the money stays. The reference follows from the recall.
function chooseRefusal(recall) {
  const reasons = {CUST: 'The customer does not agree', NOAS: 'The customer does not answer',
    AM04: 'The money has left the account', AC04: 'The account is closed', ARDT: 'It is refunded already',
    LEGL: 'A legal decision forbids it', NOOR: 'We have no such credit'}
  const reason = element('select', {ariaLabel: 'Reason'},
    ...Object.entries(reasons).map(([code, text]) => new Option(text, code)))
  const refuse = () => work('refund-result', 'Refusing…', async () => {
    const reference = `no${recall.ledgerId.split('-').slice(1).map(part => BigInt(part).toString(36)).join('.')}`
    const id = `${participant}-${participant}-${(await json('caller')).day}-${reference}`
    const result = await json(`refusals/${id}`, JSON.stringify({answers: recall.ledgerId, reason: reason.value}), 'PUT')
    return [note(result.status === 'sent' ? 'good' : 'doubt', `The refusal is ${result.status}.`)]
  })
  show('refund-result', element('h3', {}, `Refuse the recall of ${recall.original}`),
    buttons(reason, button('Refuse', refuse, {className: 'pay'}), button('Cancel', () => show('refund-result'))))
  reason.focus()
}

// A notice moves no money, so its amount stays out of the column of amounts.
function noticeRow(type, notice) {
  const subjects = {recall: 'recall', recallRefusal: 'recall refused', payerCode: "payer's code",
    payerCodeRefusal: "payer's code refused", agreementEnd: 'agreement ended', lost: 'lost'}
  const time = new Date(notice.time)
  const about = [notice.amount !== '0' && notice.currency === position.currency && money(notice.amount),
    notice.agreement && `agreement ${notice.agreement}`, notice.reason, notice.text]
  const status = cell(subjects[type] ?? type, notice.unverified && 'unverified', 'doubt')
  if (type === 'recall') {
    if (notice.payment) status.append(button('Refund…', () => chooseRefund(notice.payment, notice.amount)))
    status.append(button('Refuse…', () => chooseRefusal(notice), {name: 'refuse'}))
  }
  return [cell(time.toLocaleTimeString(), time.toLocaleDateString(), 'time'), cell(`participant ${notice.from}`),
    cell(about.filter(Boolean).join(' · '), notice.original ?? notice.id), cell(''), status]
}

function eventRow({type, payment, notice}) {
  if (notice) return noticeRow(type, notice)
  // The id of a deposit begins with the participant that gets the money.
  const isDebit = payment.id.startsWith(`${participant}-`) && payment.kind !== 'deposit'
  const isCredit = payment.creditor?.participant === participant || payment.kind === 'deposit'
  const other = (isDebit ? payment.creditor : payment.debtor) ?? {}
  const time = new Date(payment.time)
  const units = payment.amount && (isDebit ? '−' : isCredit ? '+' : '') + amount(payment.amount)
  const about = [payment.text, payment.merchant && `merchant ${payment.merchant}`,
    payment.bill && `bill ${payment.bill}`, payment.unverified && 'unverified refund']
  const status = cell(payment.status, payment.status === 'rejected' && payment.outcome,
    payment.status === 'lost' ? 'rejected' : payment.status)
  if (type === 'credit' && payment.kind !== 'refund') status.append(button('Refund…', () => chooseRefund(payment)))
  return [cell(time.toLocaleTimeString(), time.toLocaleDateString(), 'time'),
    cell(other.name ?? payment.kind, other.account ?? (payment.messageMissing && 'the message is missing')),
    cell(about.filter(Boolean).join(' · '), payment.id), cell(units, '', 'amount'), status]
}

async function refresh() {
  const [now, windows] = await Promise.all([json(`positions/${participant}`), json('windows')])
  position = now
  const sum = side => now.windows.reduce((units, row) => units + BigInt(row[side]), 0n)
  const figures = {
    'Available': money(now.available), 'Paid, not settled': amount(sum('debits')),
    'Received, not settled': amount(sum('credits')), 'Reserved': amount(now.reserved),
    'Funds': amount(BigInt(now.prefunded) + BigInt(now.settled)), 'Net debit cap': amount(now.netDebitCap),
    'Open window': `${windows.open}`, 'Status': now.inDefault ? 'in default' : now.status}
  const text = Object.entries(figures).flat().join('')
  // New elements would end a selection.
  if ($('position').textContent !== text) show('position', ...Object.entries(figures).map(([name, value]) =>
    element('div', {}, element('dt', {}, name), element('dd', {}, value))))
  if ($('window').value === $('window').max) $('window').value = windows.open - 1
  $('window').max = windows.open - 1
  $('no-statement').hidden = !($('statement').hidden = windows.open < 2)
}

// Repeats a step for as long as the page is open, and says while it fails.
async function repeat(seconds, step) {
  for (let problem; ; await pause(problem ? 3 : seconds)) {
    const before = problem
    problem = await step().then(() => '', error => `${error.detail ?? error}. The page may be out of date.`)
    if (problem || before) $('problem').textContent = problem
  }
}

async function start() {
  const caller = await json('caller')
  const own = caller.participants.find(one => `#${one.participant}` === location.hash) ?? caller.participants[0]
  if (!own) throw {detail: 'this gateway serves no participant that your certificate names'}
  participant = own.participant
  document.title = $('name').textContent = own.name ?? `Participant ${participant}`
  $('about').textContent = `Suanpan participant ${participant}`
  $('participant').hidden = caller.participants.length < 2
  for (const one of caller.participants) {
    $('participant').add(new Option(`${one.participant} ${one.name ?? ''}`, one.participant, false, one === own))
  }
  $('participant').onchange = () => { location.hash = $('participant').value }
  onhashchange = () => location.reload()
  await refresh()
  const header = '\ufeffdate,reference,creditor,account,name,amountDecimal,text,debtorAccount,debtorName'
  $('template').onclick = async () => save('template.csv', `${header}\n${(await json('caller')).day},,,,,,,,\n`)
  $('encoding').value = localStorage.encoding ?? 'UTF-8'
  $('encoding').onchange = () => { localStorage.encoding = $('encoding').value }
  onFile('batch', 'batch-result', (name, bytes) => preview('batch-result', name, bytes))
  onForm('single', previewSingle)
  onForm('refund', previewRefund)
  onFile('own', 'statement-result', reconcile)
  for (const one of document.querySelectorAll('[data-format]')) {
    one.onclick = () => work('statement-result', 'Fetching the statement…', async () => {
      const file = await (await request(`${statement()}?format=${one.dataset.format}`)).blob()
      save(`statement-${participant}-${$('window').value}.${one.dataset.format === 'csv' ? 'csv' : 'xml'}`, file)
      return []
    })
  }
  // Events come at least once, and a payment may have several. Its last one counts.
  let [latest, cursor] = [new Map(), null]
  const subject = event => event.payment ?? event.notice
  repeat(2, refresh)
  repeat(0.2, async () => {
    const from = cursor ? `after=${encodeURIComponent(cursor)}&wait=30` : 'last=100'
    const page = await json(`events?participant=${participant}&${from}`).catch(error => { cursor = null; throw error })
    if (cursor && !page.events.length) return void (cursor = page.next)
    for (const event of page.events) {
      if (event.type === 'lost') Object.assign(subject(event), {status: 'lost', time: new Date().toISOString()})
      latest.set(subject(event).ledgerId, event)
    }
    const events = [...latest.values()].sort((a, b) => subject(b).time.localeCompare(subject(a).time)).slice(0, 100)
    ;[latest, cursor] = [new Map(events.map(event => [subject(event).ledgerId, event])), page.next]
    const heads = ['Time', 'To or from', 'Text and id', 'Amount', 'Status']
    show('events', events.length ? table(heads, events.map(eventRow)) : note('', 'No payments yet.'))
  })
}

start().catch(error => { $('problem').textContent = `${error.detail ?? error}. Load the page again.` })
