openapi: 3.1.0
info:
  title: Suanpan gateway
  version: "1"
  description: |
    Participants pay, authorise and read their events over HTTPS, with their own certificates.

    **The id in the URL is the idempotency key.** Store it before you send. Send the same request again, to any gateway,
    until you get 200. No other status says that a payment has failed: an earlier try may have been accepted.

    Amounts are whole minor units, as strings: `"5200"` is CNY 52.00. Errors are problem details of RFC 9457.
    A field that is `null` counts as absent, and so does an optional text or name that is empty. A repeated
    key is refused. A file, in XML or CSV, is sent as its bytes, with any `Content-Type`.
servers:
  - url: /
security:
  - certificate: []
paths:
  /v1/payments/{id}:
    parameters:
      - $ref: "#/components/parameters/id"
    put:
      operationId: pay
      summary: Pay an account or a merchant
      description: Only the instructing participant of the id pays. To debit another participant, it needs a permission.
      parameters:
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/confirmNew"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/PaymentOrder"}
      responses:
        "200": {$ref: "#/components/responses/Final"}
        "202": {$ref: "#/components/responses/NotFinal"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}
    get:
      operationId: getPayment
      summary: Look up a payment, a refund or a signing
      description: For its debtor and its instructing participant; for its creditor if that is paid or authorises it.
      responses:
        "200": {$ref: "#/components/responses/Final"}
        "202": {$ref: "#/components/responses/NotFinal"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "410": {$ref: "#/components/responses/Expired"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/payments:
    post:
      operationId: payMany
      summary: Send up to 1,000 payments
      description: |
        Each item is the body of `PUT /v1/payments/{id}` with its `id`, and gets the result that it would get there.
        Retry it either way. The body has at most 2 MiB. **An error of the whole request says nothing about an item.**

        A bank that must authorise several items gets more time for them: see `authorisationTimeout`.
      parameters:
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/confirmNew"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [payments]
              properties:
                payments:
                  type: array
                  minItems: 1
                  maxItems: 1000
                  items: {$ref: "#/components/schemas/PaymentItem"}
      responses:
        "200": {$ref: "#/components/responses/Results"}
        "202": {$ref: "#/components/responses/Results"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/ItemsLater"}
        "503": {$ref: "#/components/responses/ItemsLater"}

  /v1/authorisations:
    get:
      operationId: getAuthorisationRequests
      summary: Read your open authorisation requests, and wait for one
      description: |
        Any gateway has them, and they wait behind no other event. There is no cursor: a request comes again until it
        is answered or over, and may come for a moment longer. So hold the funds of each `ledgerId` once, and pause
        before the next poll if you leave a request open. Book payments from `/v1/events`.

        A page need not have all open requests. It has up to 16 new ones at first, and up to 1,000 if you keep up. Answer
        it before you poll again, so that an urgent request waits behind few others.
      parameters:
        - name: participant
          in: query
          description: Needed if your certificate names several.
          schema: {$ref: "#/components/schemas/Participant"}
        - name: wait
          in: query
          description: How many seconds to wait if no request is open. An empty page may come earlier.
          schema: {type: integer, minimum: 0, maximum: 60, default: 0}
        - name: format
          in: query
          description: With `iso20022`, a request to the creditor has its pacs.008 too.
          schema: {type: string, enum: [json, iso20022], default: json}
      responses:
        "200":
          description: Events `authorisationRequest`. First those that this gateway has not shown yet, by deadline.
          content:
            application/json:
              schema:
                type: object
                required: [requests]
                properties:
                  requests: {type: array, items: {$ref: "#/components/schemas/Event"}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}
    post:
      operationId: authoriseMany
      summary: Respond to up to 1,000 authorisation requests
      description: |
        Each item is the body of `PUT /v1/payments/{id}/authorisation` with its `id`, and gets the result that it would
        get there. The body has at most 512 KiB. **An error of the whole request says nothing about an item.**
      parameters:
        - $ref: "#/components/parameters/wait"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [responses]
              properties:
                responses:
                  type: array
                  minItems: 1
                  maxItems: 1000
                  items: {$ref: "#/components/schemas/AuthorisationItem"}
      responses:
        "200": {$ref: "#/components/responses/Results"}
        "202": {$ref: "#/components/responses/Results"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/ItemsLater"}
        "503": {$ref: "#/components/responses/ItemsLater"}

  /v1/payments/{id}/authorisation:
    put:
      operationId: authorise
      summary: Respond to an authorisation request
      description: |
        Hold the funds, then approve. Book nothing from this response: book from `/v1/events`, once for each `ledgerId`.
        Release the funds after `rejected`, and after 404: the sender has cancelled a request that you have seen.

        If the sender cancels, you get the event `rejection`, but not under cluster version 1. There, decline a request
        that you have held for too long, even if you have approved it. After `accepted`, keep the funds for the event.
        After 410, read your statements. Never release by your clock alone.
      parameters:
        - $ref: "#/components/parameters/id"
        - $ref: "#/components/parameters/wait"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AuthorisationResponse"}
      responses:
        "200": {$ref: "#/components/responses/Final"}
        "202": {$ref: "#/components/responses/NotFinal"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/payments/{id}/cancellation:
    put:
      operationId: cancel
      summary: End the doubt about a payment
      description: |
        If the id has no final outcome, it becomes `voided`, and can never be paid. **The status is `accepted` if the
        payment came first.** The sender may cancel, and so may a debtor whose funds wait for the creditor's approval.
        An id of a day that is not open yet gets 422: the gateway has not sent it.
      parameters:
        - $ref: "#/components/parameters/id"
        - $ref: "#/components/parameters/wait"
      responses:
        "200": {$ref: "#/components/responses/Final"}
        "202": {$ref: "#/components/responses/NotFinal"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Expired"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/recalls/{id}:
    put:
      operationId: recall
      summary: Ask the payee to refund a payment
      description: |
        Only the debtor or the instructing participant of the original asks. The new id has the sender twice, and a
        reference that none of its payments has on that day. The payee answers with a refund or a refusal.
      parameters:
        - $ref: "#/components/parameters/id"
        - $ref: "#/components/parameters/wait"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RecallOrder"}
      responses:
        "200": {$ref: "#/components/responses/Notice"}
        "202": {$ref: "#/components/responses/Notice"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/refusals/{id}:
    put:
      operationId: refuse
      summary: Refuse a recall or a payer's code
      description: |
        Only the recipient of the request refuses. The new id has it twice, and a reference that none of its payments
        has on that day. A refusal moves no money, and does not prevent a later refund or payment.
      parameters:
        - $ref: "#/components/parameters/id"
        - $ref: "#/components/parameters/wait"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RefusalOrder"}
      responses:
        "200": {$ref: "#/components/responses/Notice"}
        "202": {$ref: "#/components/responses/Notice"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/refunds/{id}:
    put:
      operationId: refund
      summary: Refund a payment, in part or in full
      description: |
        Only the creditor of the original refunds; it is debtor and instructing participant of the new id. The gateway
        checks the original if the cluster or its inbox has its day. Otherwise the refund gets 409 `originalUnverified`,
        until you send it with `confirmUnverified`. A refund cannot be refunded.
      parameters:
        - $ref: "#/components/parameters/id"
        - $ref: "#/components/parameters/wait"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/RefundOrder"}
      responses:
        "200": {$ref: "#/components/responses/Final"}
        "202": {$ref: "#/components/responses/NotFinal"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/agreements:
    get:
      operationId: getAgreements
      summary: List the agreements in which you are the bank or the institution
      description: They never expire from this list. A page has up to 100, by bank, institution and number.
      parameters:
        - name: participant
          in: query
          description: Needed if your certificate names several.
          schema: {$ref: "#/components/schemas/Participant"}
        - name: after
          in: query
          description: The `next` of the page before.
          schema: {$ref: "#/components/schemas/AgreementId"}
      responses:
        "200":
          description: A page. The last one has no `next`.
          content:
            application/json:
              schema:
                type: object
                required: [agreements]
                properties:
                  agreements: {type: array, items: {$ref: "#/components/schemas/Agreement"}}
                  next: {$ref: "#/components/schemas/AgreementId"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/agreement-ends/{id}:
    put:
      operationId: endAgreement
      summary: End an agreement for ever, as its bank or its institution
      description: |
        The id is that of a new notice: it names you twice, and today. The other side gets the event `agreementEnd`.
        Once the status is `sent`, new debits under the agreement get 409 `agreementEnded`. A retry gets its outcome.
      parameters:
        - $ref: "#/components/parameters/id"
        - $ref: "#/components/parameters/wait"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [ends]
              properties:
                ends: {$ref: "#/components/schemas/AgreementId"}
                text: {$ref: "#/components/schemas/Text"}
      responses:
        "200": {$ref: "#/components/responses/Notice"}
        "202": {$ref: "#/components/responses/Notice"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/agreements/{id}:
    put:
      operationId: sign
      summary: Sign an agreement (mandate), with or without a first payment
      description: The debtor authorises it. An accepted signing has the `agreement` that later debits name.
      parameters:
        - $ref: "#/components/parameters/id"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/confirmNew"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/AgreementOrder"}
      responses:
        "200": {$ref: "#/components/responses/Final"}
        "202": {$ref: "#/components/responses/NotFinal"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/messages/{id}/{digest}:
    parameters:
      - $ref: "#/components/parameters/id"
      - name: digest
        in: path
        required: true
        schema: {$ref: "#/components/schemas/Digest"}
    put:
      operationId: putMessage
      summary: Store the message of a payment that you send with the client protocol
      description: Store it before you submit. The gateway must serve a party of the payment.
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Message"}
      responses:
        "200":
          description: The message is on disk.
          content:
            application/json:
              schema:
                type: object
                required: [id, digest]
                properties:
                  id: {$ref: "#/components/schemas/Id"}
                  digest: {$ref: "#/components/schemas/Digest"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}
    get:
      operationId: getMessage
      summary: Read the message of a payment of which you are a party
      description: The destination leg of an exchange has none of its own.
      responses:
        "200":
          description: The bytes that have this digest. Amount, currency and accounts fit the record.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Message"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "410": {$ref: "#/components/responses/Expired"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/events:
    get:
      operationId: getEvents
      summary: Read your events, and wait for new ones
      description: |
        Store `next` together with your bookings, and send it as `after`, to any gateway. Events come at least once, so
        book each `ledgerId` once. They stay for 35 days. Without `after`, they begin with the oldest one that is kept.
      parameters:
        - name: participant
          in: query
          description: Needed if your certificate names several.
          schema: {$ref: "#/components/schemas/Participant"}
        - name: after
          in: query
          description: The `next` of the page before.
          schema: {type: string}
        - name: last
          in: query
          description: In place of `after`, so many of the newest events, without waiting. It skips all earlier ones.
          schema: {type: integer, minimum: 0, maximum: 1000}
        - name: wait
          in: query
          description: How many seconds to wait if there is no event. An empty page may come earlier.
          schema: {type: integer, minimum: 0, maximum: 60, default: 0}
        - name: format
          in: query
          description: With `iso20022`, each event has its ISO 20022 messages too.
          schema: {type: string, enum: [json, iso20022], default: json}
      responses:
        "200":
          description: Up to 1,000 events, or fewer with about 8 MiB. Those of one payment are in order.
          content:
            application/json:
              schema:
                type: object
                required: [events, next]
                properties:
                  events: {type: array, items: {$ref: "#/components/schemas/Event"}}
                  next: {type: string}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "410":
          description: |
            This gateway may lack events after the cursor, or cannot name the lost events that another gateway has given
            you. Try another gateway. Or continue after the problem's `next`, which skips nothing that is kept, and
            reconcile your statements.
          content:
            application/problem+json:
              schema: {$ref: "#/components/schemas/Problem"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/statements/{participant}/{window}:
    get:
      operationId: getStatement
      summary: Your payments, deposits and withdrawals in a closed window
      description: |
        The gateway sends it only if its sums equal the closed report. It may have any size. If a long one fails on its
        way, the connection ends before the last chunk: fetch it again. `?format=csv` and `?format=camt.053` give the
        same as the next two operations. It gets 410 if the gateway may lack a payment, a deposit or a withdrawal.
      parameters:
        - $ref: "#/components/parameters/participant"
        - $ref: "#/components/parameters/window"
      responses:
        "200":
          description: The statement, in the order of time.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Statement"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotClosed"}
        "410": {$ref: "#/components/responses/Expired"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/statements/{participant}/{window}/csv:
    get:
      operationId: getStatementCsv
      summary: The statement for a spreadsheet
      parameters:
        - $ref: "#/components/parameters/participant"
        - $ref: "#/components/parameters/window"
      responses:
        "200":
          description: An apostrophe protects a field such as `'0012345678`. `suanpan window reconcile` reads the file.
          content:
            text/csv: {schema: {type: string}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotClosed"}
        "410": {$ref: "#/components/responses/Expired"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/statements/{participant}/{window}/camt.053:
    get:
      operationId: getStatementCamt
      summary: The statement in ISO 20022
      parameters:
        - $ref: "#/components/parameters/participant"
        - $ref: "#/components/parameters/window"
      responses:
        "200":
          description: A camt.053.001.08.
          # The gateway sends application/xml. Some generators know only the second name of this type.
          content: &xml
            application/xml: {schema: {type: string, format: binary}}
            text/xml: {schema: {type: string}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotClosed"}
        "410": {$ref: "#/components/responses/Expired"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/iso20022:
    post:
      operationId: sendISO20022
      summary: Send a pacs.008, pacs.002, pacs.004, pacs.028, camt.056 or camt.029
      description: See docs/reference/iso20022.md. A message has at most 4 MiB and 1,000 transactions.
      parameters:
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/confirmNew"
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
      responses:
        "200":
          description: A pacs.002 in which each transaction is ACSP, RCVD or RJCT.
          content: *xml
        "202":
          description: A pacs.002 in which some transaction is PDNG.
          content: *xml
        "400": {$ref: "#/components/responses/MessageRefused"}
        "403": {$ref: "#/components/responses/MessageRefused"}
        "410": {$ref: "#/components/responses/MessageRefused"}
        "413": {$ref: "#/components/responses/MessageRefused"}
        "422": {$ref: "#/components/responses/MessageRefused"}
        "429": {$ref: "#/components/responses/MessageRefused"}
        "503": {$ref: "#/components/responses/MessageRefused"}

  /v1/caller:
    get:
      operationId: getCaller
      summary: The participants for which you may act here, and the business day for new ids
      responses:
        "200":
          description: The caller.
          content:
            application/json:
              schema:
                type: object
                required: [day, participants]
                properties:
                  day: {$ref: "#/components/schemas/Day"}
                  participants: {type: array, items: {$ref: "#/components/schemas/Profile"}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/positions/{participant}:
    get:
      operationId: getPosition
      summary: What you can still pay, and your sums in the windows that are not settled
      parameters:
        - $ref: "#/components/parameters/participant"
      responses:
        "200":
          description: The position.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Position"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/windows:
    get:
      operationId: getWindows
      summary: The open settlement window, and the last one that is settled
      responses:
        "200":
          description: Windows are numbered from 1.
          content:
            application/json:
              schema:
                type: object
                required: [open, settled]
                properties:
                  open: {type: integer, minimum: 1}
                  settled: {type: integer, minimum: 0}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/merchants/{merchant}:
    put:
      operationId: putMerchant
      summary: Add or replace a merchant, as its acquirer
      description: >-
        A new merchant has your participant's number × 1,000,000 + 1 to 1,000. You get 403 for another number, for
        another acquirer's merchant, and for one that the operator has suspended. You may make 20 changes a second.
      parameters:
        - {name: merchant, in: path, required: true, schema: {$ref: "#/components/schemas/Number"}}
        - name: participant
          in: query
          description: The acquirer, if your certificate names several.
          schema: {$ref: "#/components/schemas/Participant"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/MerchantOrder"}
            example: {account: "0012345678", category: "5814", name: West Lake Tea House, city: Hangzhou}
      responses:
        "200": {$ref: "#/components/responses/Merchant"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}
    get:
      operationId: getMerchant
      summary: Any merchant of the directory
      parameters:
        - {name: merchant, in: path, required: true, schema: {$ref: "#/components/schemas/Number"}}
      responses:
        "200": {$ref: "#/components/responses/Merchant"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/participants:
    get:
      operationId: listParticipants
      summary: Names, BICs and member ids, in pages of up to 1,000
      parameters:
        - name: after
          in: query
          description: The `next` of the page before.
          schema: {type: integer, minimum: 0, maximum: 4294967295}
      responses:
        "200":
          description: A page. The last one has no `next`.
          content:
            application/json:
              schema:
                type: object
                required: [participants]
                properties:
                  participants: {type: array, items: {$ref: "#/components/schemas/Profile"}}
                  next: {type: integer}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/bills/{id}:
    parameters:
      - $ref: "#/components/parameters/bill"
    put:
      operationId: registerBill
      summary: Register a bill of one of your merchants
      description: The same request gives the same code again. Other terms under the same id get 409 `idConflict`.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [merchant, amount, currency]
              properties:
                merchant: {$ref: "#/components/schemas/Number"}
                amount: {$ref: "#/components/schemas/Amount"}
                currency: {$ref: "#/components/schemas/Currency"}
                expiresIn:
                  type: integer
                  description: Seconds from the first registration. No bill outlasts its business day.
                  minimum: 1
                  maximum: 86400
                  default: 900
      responses:
        "200": {$ref: "#/components/responses/Bill"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}
    get:
      operationId: getBill
      summary: Look up one of your bills, or wait until it is paid or closed
      parameters:
        - name: wait
          in: query
          description: How many seconds to wait for a final status.
          schema: {type: integer, minimum: 0, maximum: 60, default: 0}
      responses:
        "200": {$ref: "#/components/responses/Bill"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "410": {$ref: "#/components/responses/Expired"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/bills/{id}/code.svg:
    parameters:
      - $ref: "#/components/parameters/bill"
    get:
      operationId: getBillPicture
      summary: The QR code of one of your bills, as a picture
      responses:
        "200": {description: The picture., content: {image/svg+xml: {}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "410": {$ref: "#/components/responses/Expired"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/bills/{id}/payer-code:
    parameters:
      - $ref: "#/components/parameters/bill"
    put:
      operationId: sendPayerCode
      summary: Ask the wallet behind a scanned payer's code to pay a bill
      description: |
        The wallet gets the event `payerCode`, unless the bill is final. Then wait for the bill, and close it.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [payerCode]
              properties:
                payerCode: {$ref: "#/components/schemas/PayerCode"}
      responses:
        "200": {$ref: "#/components/responses/Bill"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/bills/{id}/closure:
    parameters:
      - $ref: "#/components/parameters/bill"
    put:
      operationId: closeBill
      summary: Close one of your bills, unless it is paid
      description: |
        With 200, the status is `closed` **or `paid`**. With 202, a payment may still be accepted, and nothing is
        closed: send the request again.
      parameters:
        - $ref: "#/components/parameters/wait"
      responses:
        "200": {$ref: "#/components/responses/Bill"}
        "202": {$ref: "#/components/responses/Bill"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "410": {$ref: "#/components/responses/Expired"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/merchants/{merchant}/code:
    parameters:
      - {name: merchant, in: path, required: true, schema: {$ref: "#/components/schemas/Number"}}
    get:
      operationId: getStaticCode
      summary: The static QR code of one of your merchants
      responses:
        "200":
          description: The code is for many purchases, and pays no bill.
          content:
            application/json:
              schema: {type: object, required: [code], properties: {code: {type: string}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/merchants/{merchant}/code.svg:
    parameters:
      - {name: merchant, in: path, required: true, schema: {$ref: "#/components/schemas/Number"}}
    get:
      operationId: getStaticPicture
      summary: The static QR code of one of your merchants, as a picture
      responses:
        "200": {description: The picture., content: {image/svg+xml: {}}}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/codes/read:
    post:
      operationId: readCode
      summary: The merchant or the wallet behind a QR code
      description: Show the payer this name. Anybody can print a code with another one.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code]
              properties:
                code: {type: string}
      responses:
        "200":
          description: What the directory and the registered bill say. A payer's code has only `wallet`.
          content:
            application/json:
              schema:
                type: object
                properties:
                  wallet: {$ref: "#/components/schemas/Participant"}
                  merchant: {$ref: "#/components/schemas/Number"}
                  name: {type: string}
                  city: {type: string}
                  acquirer: {$ref: "#/components/schemas/Participant"}
                  currency: {$ref: "#/components/schemas/Currency"}
                  amount: {$ref: "#/components/schemas/Amount"}
                  bill: {type: string}
                  expires: {type: string, format: date-time, description: Of the bill.}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/quotes:
    post:
      operationId: quote
      summary: What a merchant's QR code costs in your currency
      description: The price holds for ten minutes. The gateway stores nothing.
      parameters:
        - name: participant
          in: query
          description: Who pays, if your certificate names several.
          schema: {$ref: "#/components/schemas/Participant"}
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [code]
              properties:
                code: {type: string}
                amount: {$ref: "#/components/schemas/Amount", description: "For the merchant, unless the code has it."}
      responses:
        "200":
          description: The merchant as the directory has it, and the price.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Quote"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/exchanges/{id}:
    parameters:
      - $ref: "#/components/parameters/id"
    put:
      operationId: payExchange
      summary: Pay a merchant's QR code in another currency
      description: |
        A price that is no valid quote gets 422 `priceNotQuoted`. A retry gets its old outcome, also after its quote
        has expired. Cancel an exchange as a payment with the same id.
      parameters:
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/confirmNew"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/ExchangeOrder"}
      responses:
        "200": {$ref: "#/components/responses/Exchange"}
        "202": {$ref: "#/components/responses/Exchange"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/Conflict"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}
    get:
      operationId: getExchange
      summary: Look up an exchange
      description: For the parties of its source leg. The payee looks up the destination leg as a payment.
      responses:
        "200": {$ref: "#/components/responses/Exchange"}
        "202": {$ref: "#/components/responses/Exchange"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "410": {$ref: "#/components/responses/Expired"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/statements/{participant}/{window}/reconciliation:
    post:
      operationId: reconcile
      summary: Compare your own list with a statement
      description: |
        The list has the columns `id`, and `amountDecimal` or `amountMinorUnits`. A batch's outcomes are one. It has at
        most 128 MiB.
      parameters:
        - $ref: "#/components/parameters/participant"
        - $ref: "#/components/parameters/window"
        - name: partial
          in: query
          description: The list has only some of the payments, so none is `missing`.
          schema: {type: boolean, default: false}
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
            example: |
              id,amountDecimal
              3001-3001-20261123-INV42,52.00
      responses:
        "200":
          description: The list agrees with the statement if `differences` is 0.
          content:
            application/json:
              schema:
                type: object
                required: [payments, listed, differences, findings, otherColumns]
                properties:
                  payments: {type: integer, description: In the statement.}
                  listed: {type: integer, description: In the list and expected in this window.}
                  differences: {type: integer}
                  otherColumns: {type: array, items: {type: string}, description: They were not compared.}
                  findings:
                    type: array
                    description: The first 1,000 differences.
                    items:
                      type: object
                      required: [kind, id]
                      properties:
                        kind: {type: string, examples: [missing, extra, duplicate, wrongAmount, undecided]}
                        id: {type: string}
                        line: {type: integer}
                        ownAmount: {$ref: "#/components/schemas/Sum"}
                        bookedAmount: {$ref: "#/components/schemas/Sum"}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409": {$ref: "#/components/responses/NotClosed"}
        "410": {$ref: "#/components/responses/Expired"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /v1/batches:
    post:
      operationId: payBatch
      summary: Pay the rows of a CSV file
      description: |
        Each of up to 10,000 rows is a payout with its own id, and needs no authorisation. After any failure, upload
        the same file again. If one row is wrong, nothing is sent. A caller has one batch at a time.

        The columns are `date`, `reference`, `creditor` (id, BIC or member id), `account`, `name` and `amountDecimal`;
        and if you like `text`, `debtorAccount`, `debtorName` and `attempt`.
      parameters:
        - name: participant
          in: query
          description: Who pays, if your certificate names several.
          schema: {$ref: "#/components/schemas/Participant"}
        - name: preview
          in: query
          description: Sends nothing. The response is JSON, and `open` is what an upload would send.
          schema: {type: boolean, default: false}
        - name: confirm
          in: query
          description: How many warnings you have seen. With more, nothing is sent.
          schema: {type: integer, minimum: 0, maximum: 10000, default: 0}
        - name: total
          in: query
          description: The sum of all rows, from your own books. A file without a last line end needs it.
          schema: {type: string, examples: ["52.00"]}
        - name: format
          in: query
          required: true
          description: |
            A generated client asks for JSON, which has the totals and both files. Without this parameter, or with
            `csv`, the response is the file with outcomes. With `rejected`, it is the rejected rows.
          schema: {type: string, enum: [json], default: json}
        - $ref: "#/components/parameters/wait"
      requestBody:
        required: true
        content:
          application/octet-stream:
            schema: {type: string, format: binary}
            example: |
              date,reference,creditor,account,name,amountDecimal
              20261123,INV42,3002,6222 0212 3456 7890,Wang Fang,52.00
      responses:
        "200":
          description: Each row has a final outcome; or it is a preview.
          content: &batch
            application/json:
              schema: {$ref: "#/components/schemas/BatchSummary"}
            text/csv: {}
        "202":
          description: Some rows are `pending` or `unknown`. Upload the same file again.
          content: *batch
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "404": {$ref: "#/components/responses/NotFound"}
        "409":
          description: |
            `possibleDuplicate`: the reference, creditor and amount of some rows were paid within 35 days under another
            date or attempt, or may have been. Nothing is sent. Remove these rows, or `confirm` them.
          content:
            application/problem+json:
              schema: {$ref: "#/components/schemas/Problem"}
        "413": {$ref: "#/components/responses/Refused"}
        "422": {$ref: "#/components/responses/Refused"}
        "429": {$ref: "#/components/responses/Later"}
        "503": {$ref: "#/components/responses/Later"}

  /healthz:
    get:
      operationId: getHealth
      summary: Whether money can move through this gateway
      responses:
        "200": {description: It can., content: {text/plain: {}}}
        "429": {$ref: "#/components/responses/Later"}
        "503": {description: A line for each check that fails., content: {text/plain: {}, application/problem+json: {}}}

  /v1/openapi.yaml:
    get:
      operationId: getSpecification
      summary: This specification
      responses:
        "200":
          description: OpenAPI 3.1.
          content:
            application/yaml: {}
        "400": {$ref: "#/components/responses/Refused"}
        "403": {$ref: "#/components/responses/Forbidden"}
        "429": {$ref: "#/components/responses/Later"}

components:
  securitySchemes:
    certificate:
      type: mutualTLS
      description: A participant's certificate from the cluster's authority. TLS 1.3.

  parameters:
    bill:
      name: id
      in: path
      required: true
      description: |
        The acquirer twice, the business day, and the bill's name of up to 25 characters, which is all that a QR code
        holds. A UUID fits in base64url without padding.
      schema: {$ref: "#/components/schemas/Id"}
    id:
      name: id
      in: path
      required: true
      schema: {$ref: "#/components/schemas/Id"}
    participant:
      name: participant
      in: path
      required: true
      schema: {$ref: "#/components/schemas/Participant"}
    window:
      name: window
      in: path
      required: true
      schema: {type: integer, minimum: 1, maximum: 4294967295}
    wait:
      name: wait
      in: query
      description: How many seconds to wait for a final outcome. The cluster gets at least one for its first reply.
      schema: {type: integer, minimum: 0, maximum: 60, default: 10}
    confirmNew:
      name: confirmNew
      in: query
      description: The payments are new orders, even if another date has their references, creditors and amounts.
      schema: {type: boolean, default: false}

  responses:
    Final:
      description: The outcome is final. The status is `accepted` or `rejected`.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Payment"}
    Results:
      description: |
        One result for each item, in their order. **200 does not say that any item is paid.** The status is 202 if some
        item has 202, 429 or 503: send those items again after a second, or the whole request.
      content:
        application/json:
          schema:
            type: object
            required: [results]
            properties:
              results: {type: array, items: {$ref: "#/components/schemas/ItemResult"}}
    Notice:
      description: The notice. After 202, send the same request again.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Notice"}
    NotFinal:
      description: The status is `pending` or `unknown`. Send the same request again, or cancel the payment.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Payment"}
    Exchange:
      description: With 200, the status is final. After 202, send the same request again.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Exchange"}
    Merchant:
      description: The merchant as the directory has it.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Merchant"}
    Bill:
      description: The bill. Only `paid` and `closed` are final.
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Bill"}
    Refused:
      description: This request has decided nothing; an earlier one may have. Correct it.
      content: &problem
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    Forbidden:
      description: Your certificate or the gateway's does not name the participant, or it may not do this.
      content: *problem
    NotFound:
      description: There is no such thing, or it is another's. A payment may still be on its way.
      content: *problem
    Conflict:
      description: |
        `idConflict`: another payment has this id, and the body shows it. Look at it before you pay again.
        `referenceCollision`: another reference has the same sequence. Nothing is paid: take another reference.
        `billPaid`: another payment has paid the code's bill. `billClaimed`: one may still do so; try again later.
        `agreementEnded`: the debit is new, and its agreement has ended. The payer can sign another one.
        `billClosed`: the bill is closed, or has expired. `codeUsed`: the payer's code has another payment id.
        `originalUnverified`: nobody here keeps the day of the original. Check it, and send `confirmUnverified`.
        `possibleDuplicate`: this order or refund was sent with another date, and may be paid. Send that one again, or
        `confirmNew` an order.
      content: *problem
    NotClosed:
      description: The window is not closed yet (`windowNotClosed`).
      content: *problem
    Expired:
      description: It is no longer kept. For a payment, read your statement.
      content: *problem
    MessageRefused:
      description: |
        An admi.002: this message has decided nothing; an earlier one may have. A wrong query or origin gets a problem.
      content:
        application/xml: {schema: {type: string, format: binary}}
        text/xml: {schema: {type: string}}
        application/problem+json:
          schema: {$ref: "#/components/schemas/Problem"}
    Later:
      description: This request has decided nothing; an earlier one may have. Send it again.
      headers: &retryAfter
        Retry-After:
          required: true
          description: Seconds.
          schema: {type: integer}
      content: *problem
    ItemsLater:
      description: Any item may have been decided, by this request or by an earlier one. Send them again.
      headers: *retryAfter
      content: *problem

  schemas:
    Id:
      type: string
      description: |
        Debtor, instructing participant, business day, and a reference of your choice. With another day, it is another
        payment. A reference that is a number below 2⁴⁷ is the sequence of the cluster's own id.
      pattern: "^[0-9]{1,10}-[0-9]{1,10}-[0-9]{8}-[ -~]{1,36}$"
      examples: [104-104-20261123-order-1234]
    Participant: {type: integer, minimum: 1, maximum: 4294967295}
    Day: {type: string, pattern: "^[0-9]{8}$", examples: ["20261123"]}
    Currency: {type: string, description: ISO 4217., pattern: "^[A-Z]{3}$", examples: [CNY]}
    Amount:
      type: string
      description: Whole minor units. A payment has 1 to 1,000,000,000,000.
      pattern: "^(0|[1-9][0-9]{0,19})$"
      examples: ["5200"]
    Sum: {type: string, description: Whole minor units., pattern: "^-?[0-9]+$"}
    Number: {type: string, description: A number of 64 bits., pattern: "^[1-9][0-9]{0,19}$"}
    Digest: {type: string, description: SHA-256., pattern: "^[0-9a-f]{64}$"}
    Text: {type: [string, "null"], description: Remittance information., maxLength: 420}
    AuthorisedBy:
      type: string
      description: |
        Who approves the payment. By default the debtor does, unless it sends the payment itself. In a local test
        cluster, a new payment gets 422 if it names a test account, such as 9999000043, and nobody approves it.
      enum: [nobody, debtor, creditor]
    AuthorisationTimeout:
      type: integer
      description: |
        Seconds. The authoriser has at least its own response timeout, usually one second. Without this field, an item
        of `POST /v1/payments` has one second, and 30 ms for each other item of your open requests that asks the same
        bank.
      minimum: 1
      maximum: 600

    Party:
      type: object
      additionalProperties: false
      properties:
        participant: {$ref: "#/components/schemas/Participant"}
        account:
          type: string
          description: >-
            An IBAN, digits, or a card's token. It arrives as it is written. If the debtor is a card network, give its
            token, which has a letter and fewer than 13 digits in a row. A card number is refused.
          pattern: "^[ -~]{1,64}$"
          examples: ["6222 0212 0001 2345 678"]
        name: {type: string, maxLength: 140, examples: [王小明]}

    PaymentOrder:
      type: object
      description: Exactly one of `creditor` (with its `participant`), `code` and `merchant` says who is paid.
      additionalProperties: false
      required: [amount, currency]
      properties:
        amount: {$ref: "#/components/schemas/Amount"}
        currency: {$ref: "#/components/schemas/Currency"}
        debtor: {$ref: "#/components/schemas/Party"}
        creditor: {$ref: "#/components/schemas/Party"}
        code:
          type: string
          description: |
            The merchant's QR code that the payer has scanned. A code for one bill is paid once, by whichever wallet.
            Its payment must be accepted within two minutes and `authorisationTimeout`, at most ten minutes in all.
        payerCode:
          $ref: "#/components/schemas/PayerCode"
          description: From the event `payerCode`, together with its `code`. Only one payment id can use it.
        merchant: {$ref: "#/components/schemas/Number", description: "Paid without a code or a bill, as with a card."}
        text: {$ref: "#/components/schemas/Text"}
        authorisedBy: {$ref: "#/components/schemas/AuthorisedBy"}
        authorisationTimeout: {$ref: "#/components/schemas/AuthorisationTimeout"}
        agreement:
          $ref: "#/components/schemas/Number"
          description: |
            The agreement that allows this debit. Unless the debtor authorises it, a new debit gets 422 if the gateway
            does not know the agreement, or the debit contradicts its maximum, last day, currency or account.
        resumes: {$ref: "#/components/schemas/Id", description: A failed payment. Only one payment replaces it.}
      examples:
        - {amount: "5200", currency: CNY, creditor: {participant: 2, account: "0012345678", name: 王小明}}

    PaymentItem:
      type: object
      description: A `PaymentOrder` with its id.
      additionalProperties: false
      required: [id, amount, currency]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        amount: {$ref: "#/components/schemas/Amount"}
        currency: {$ref: "#/components/schemas/Currency"}
        debtor: {$ref: "#/components/schemas/Party"}
        creditor: {$ref: "#/components/schemas/Party"}
        code: {type: string}
        payerCode: {$ref: "#/components/schemas/PayerCode"}
        merchant: {$ref: "#/components/schemas/Number"}
        text: {$ref: "#/components/schemas/Text"}
        authorisedBy: {$ref: "#/components/schemas/AuthorisedBy"}
        authorisationTimeout: {$ref: "#/components/schemas/AuthorisationTimeout"}
        agreement: {$ref: "#/components/schemas/Number"}
        resumes: {$ref: "#/components/schemas/Id"}

    ItemResult:
      type: object
      description: It has either `payment` or `problem`.
      additionalProperties: false
      required: [httpStatus]
      properties:
        id: {$ref: "#/components/schemas/Id", description: "As the item has it, unless that cannot be read."}
        httpStatus: {type: integer, description: The status that the item would get alone.}
        payment: {$ref: "#/components/schemas/Payment"}
        problem: {$ref: "#/components/schemas/Problem", description: Its pointers begin at the item.}

    AgreementId:
      type: string
      description: The payer's bank, the institution, and the number that the bank has assigned.
      pattern: "^[0-9]{1,10}-[0-9]{1,10}-[0-9]{1,20}$"
      examples: [104-7-78]

    Agreement:
      type: object
      required: [id, agreement, status, signing, currency, bank, institution]
      properties:
        id: {$ref: "#/components/schemas/AgreementId"}
        agreement: {$ref: "#/components/schemas/Number", description: The number that debits name.}
        status: {type: string, enum: [active, expired, ended]}
        signing: {$ref: "#/components/schemas/Id", description: The `ledgerId` of the signing.}
        currency: {$ref: "#/components/schemas/Currency"}
        bank: {$ref: "#/components/schemas/Participant"}
        institution: {$ref: "#/components/schemas/Participant"}
        accountToken: {type: string, description: The token of the payer's account.}
        maximumAmount: {$ref: "#/components/schemas/Amount"}
        validUntil: {$ref: "#/components/schemas/Day"}
        endedOn: {$ref: "#/components/schemas/Day"}
        endedBy: {$ref: "#/components/schemas/Participant"}

    AgreementOrder:
      type: object
      description: The debtor needs its `account`, and the creditor its `participant`.
      additionalProperties: false
      required: [currency, debtor, creditor]
      properties:
        amount: {$ref: "#/components/schemas/Amount", description: The first payment.}
        currency: {$ref: "#/components/schemas/Currency"}
        debtor: {$ref: "#/components/schemas/Party"}
        creditor: {$ref: "#/components/schemas/Party"}
        text: {$ref: "#/components/schemas/Text"}
        maximumAmount: {$ref: "#/components/schemas/Amount", description: The largest later payment.}
        validUntil: {$ref: "#/components/schemas/Day"}
        authorisationTimeout: {$ref: "#/components/schemas/AuthorisationTimeout"}
        resumes: {$ref: "#/components/schemas/Id"}

    Subject: {type: string, enum: [payerCode, payerCodeRefusal, recall, recallRefusal, agreementEnd]}
    NoticeReason:
      type: string
      description: One with four characters is taken for a code of ISO 20022.
      minLength: 1
      maxLength: 35
      examples: [FRAD, DUPL, AM04]

    Notice:
      type: object
      description: The network proves only `from`, `time` and `payment`. All else is what the sender says.
      additionalProperties: false
      required: [id, ledgerId, subject, status, from, to, amount, currency]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        ledgerId: {$ref: "#/components/schemas/Id", description: Tell duplicates by it.}
        subject: {$ref: "#/components/schemas/Subject"}
        status: {type: string, enum: [sent, rejected, pending, unknown]}
        outcome: {type: string, examples: [noted, debtorSuspended]}
        time: {type: string, format: date-time}
        from: {$ref: "#/components/schemas/Participant"}
        to: {$ref: "#/components/schemas/Participant"}
        amount: {$ref: "#/components/schemas/Sum", description: What is requested or refused.}
        currency: {$ref: "#/components/schemas/Currency"}
        reason: {$ref: "#/components/schemas/NoticeReason"}
        text: {$ref: "#/components/schemas/Text"}
        original: {$ref: "#/components/schemas/Id", description: The payment or signing that it is about.}
        payment: {$ref: "#/components/schemas/Payment", description: The original of a recall or of its refusal.}
        unverified: {type: boolean, description: The gateway has not found what is recalled or refused.}
        messageMissing:
          type: boolean
          description: The store lacks the message, with its reason, text and codes. The sender's retry restores it.
        answers: {$ref: "#/components/schemas/Id", description: The request that is refused.}
        caseId: {type: string, description: The case of a camt.056.}
        payerCode: {type: string}
        code: {type: string, description: The code of the bill that a payer's code is to pay.}
        agreement: {$ref: "#/components/schemas/Number"}

    RecallOrder:
      type: object
      additionalProperties: false
      required: [original, amount, currency, reason]
      properties:
        original: {$ref: "#/components/schemas/Id"}
        amount: {$ref: "#/components/schemas/Amount", description: At most that of the original.}
        currency: {$ref: "#/components/schemas/Currency"}
        reason: {$ref: "#/components/schemas/NoticeReason"}
        text: {$ref: "#/components/schemas/Text"}
        to: {$ref: "#/components/schemas/Participant", description: The payee. Needed after 409 `originalUnverified`.}

    RefusalOrder:
      type: object
      additionalProperties: false
      required: [answers, reason]
      properties:
        answers: {$ref: "#/components/schemas/Id", description: The id of the notice.}
        reason: {$ref: "#/components/schemas/NoticeReason"}
        text: {$ref: "#/components/schemas/Text"}

    RefundOrder:
      type: object
      additionalProperties: false
      required: [original, originalAmount, amount, currency]
      properties:
        original: {$ref: "#/components/schemas/Id"}
        originalAmount: {$ref: "#/components/schemas/Amount"}
        amount: {$ref: "#/components/schemas/Amount"}
        currency: {$ref: "#/components/schemas/Currency"}
        text: {$ref: "#/components/schemas/Text"}
        confirmUnverified:
          type: boolean
          description: You have found the original in your own books. Such a refund passes no block of an account.
        debtor: {$ref: "#/components/schemas/Party", description: For an unverified refund. Who gives the money back.}
        creditor: {$ref: "#/components/schemas/Party", description: For an unverified refund. Who has paid.}

    PayerCode:
      type: string
      description: The wallet's prefix, 21 random digits, and a Luhn check digit.
      pattern: "^[0-9]{24}$"
      examples: ["103740922185006364715298"]

    Bill:
      type: object
      additionalProperties: false
      required: [id, status, merchant, amount, currency, expires]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        status: {type: string, enum: [open, pending, paid, closed]}
        merchant: {$ref: "#/components/schemas/Number"}
        amount: {$ref: "#/components/schemas/Amount"}
        currency: {$ref: "#/components/schemas/Currency"}
        expires: {type: string, format: date-time}
        code: {type: string, description: "The QR code's text: after a registration, or a look-up of an open bill."}
        payment: {$ref: "#/components/schemas/Id", description: The `ledgerId` of the credit that has paid the bill.}

    Quote:
      type: object
      required: [merchant, name, city, amount, currency, price, fee, priceCurrency, expires]
      properties:
        merchant: {$ref: "#/components/schemas/Number"}
        name: {type: string}
        city: {type: string}
        bill: {type: string}
        amount: {$ref: "#/components/schemas/Amount", description: What the merchant gets.}
        currency: {$ref: "#/components/schemas/Currency"}
        price: {$ref: "#/components/schemas/Amount", description: What you pay.}
        fee: {$ref: "#/components/schemas/Amount", description: It is part of the price.}
        priceCurrency: {$ref: "#/components/schemas/Currency"}
        expires: {type: string, format: date-time}

    ExchangeOrder:
      type: object
      description: Amount and price are those of the quote.
      additionalProperties: false
      required: [code, amount, price, priceCurrency]
      properties:
        code: {type: string, description: "A code for one bill is paid once, by whichever wallet."}
        amount: {$ref: "#/components/schemas/Amount"}
        price: {$ref: "#/components/schemas/Amount"}
        priceCurrency: {$ref: "#/components/schemas/Currency"}
        debtor: {$ref: "#/components/schemas/Party", description: The payee gets only the name.}
        text: {$ref: "#/components/schemas/Text"}

    Exchange:
      type: object
      additionalProperties: false
      required: [id, status, sourceLeg]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        status:
          type: string
          description: |
            `accepted`: the merchant is paid. `rejected`: it is not. If the source leg is accepted nevertheless, the
            provider refunds it, and you get a credit event.
          enum: [accepted, rejected, pending, unknown]
        reason: {type: string, description: Why the provider has not paid the merchant.}
        sourceLeg: {$ref: "#/components/schemas/Payment", description: Your payment to the provider.}
        destinationLeg: {$ref: "#/components/schemas/Id", description: The provider's payment to the merchant.}

    AuthorisationResponse:
      type: object
      additionalProperties: false
      required: [approved]
      properties:
        approved: {type: boolean}
        reason: &declineReason
          type: string
          description: Why you decline. The payer gets guidance from it. By default `debitDeclined`.
          enum: [
            accountInsufficientFunds, debtorAccountClosed, accountBlocked, creditorAccountClosed, accountLimitExceeded,
            agreementMissing, agreementExpired, payerNotVerified, debitDeclined, creditorAccountUnknown,
          ]
        isoReason: {type: string, description: Your own code for a decline., pattern: "^[A-Z0-9]{4}$", examples: [FRAD]}
        agreement: {$ref: "#/components/schemas/Number", description: Your number for a signing that you approve.}

    AuthorisationItem:
      type: object
      additionalProperties: false
      required: [id, approved]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        approved: {type: boolean}
        reason: *declineReason
        isoReason: {type: string, pattern: "^[A-Z0-9]{4}$"}
        agreement: {$ref: "#/components/schemas/Number"}

    Customer:
      type: object
      description: A side of a payment. A refund has the sides of its original, the other way round.
      additionalProperties: false
      required: [participant]
      properties:
        participant: {$ref: "#/components/schemas/Participant"}
        account: {type: string}
        accountToken: {type: string, description: "If no message has the account, as with a merchant."}
        name: {type: string}
        agent: {type: string, description: "The ids and the name of its bank, if that is not the participant."}
        ultimateName: {type: string, description: For whom it pays or is paid.}

    Remittance:
      type: object
      description: A block of structured remittance information of a pacs.008.
      additionalProperties: false
      properties:
        documents:
          type: array
          items: {type: object, properties: {type: {type: string}, number: {type: string}, date: {type: string}}}
        amount: {$ref: "#/components/schemas/Amount"}
        currency: {$ref: "#/components/schemas/Currency"}
        dueAmount: {$ref: "#/components/schemas/Amount"}
        creditNoteAmount: {$ref: "#/components/schemas/Amount"}
        invoicer: {type: string}
        invoicee: {type: string}
        creditorReference: {type: string}
        creditorReferenceType: {type: string}
        notes: {type: array, items: {type: string}}

    Payment:
      type: object
      description: A cancelled id has only its outcome.
      additionalProperties: false
      required: [id, ledgerId, status]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        ledgerId:
          $ref: "#/components/schemas/Id"
          description: |
            The cluster's own id, with a number as reference. Tell duplicates by it: `id` has the sender's text only
            while the message is there, and not in the event of a cancellation.
        status: {type: string, enum: [accepted, rejected, pending, unknown]}
        outcome:
          type: string
          description: >-
            The ledger's outcome. `blockedByAuthority` (RR04) is final: an authority has blocked one of the accounts.
            Do not advise the payer to try another way.
          examples: [accepted, insufficientFunds, reserved, blockedByAuthority]
        isoReason: {type: string, description: The status reason code of a rejection., examples: [AM23]}
        reasonText: {type: string, description: The authoriser's own words about its decline.}
        guidance: {type: string, description: What the payer can do about a rejection., examples: [fund, wait, none]}
        repairedBy: {type: string, description: Who must act first., examples: [payer, debtor, operator]}
        repairUrl: {type: string, description: "The HTTPS page of the payer's bank, if the cause is in the account."}
        resumableUntil: {type: string, format: date-time, description: Until then a payment can name it in `resumes`.}
        window: {type: integer, description: The settlement window of an accepted payment.}
        time: {type: string, format: date-time, description: When the ledger has decided.}
        kind: {type: string, examples: [payout, gatewayPayment, agreementDebit, refund, sign]}
        amount: {$ref: "#/components/schemas/Amount"}
        currency: {type: string}
        debtor: {$ref: "#/components/schemas/Customer"}
        creditor: {$ref: "#/components/schemas/Customer"}
        remittance: {type: array, items: {$ref: "#/components/schemas/Remittance"}}
        purpose: {type: string, description: Of a pacs.008., examples: [SALA]}
        endToEndId: {type: string, description: Of a pacs.008.}
        transactionId: {type: string, description: The TxId of a pacs.008.}
        returnReason: {type: string, description: Of a pacs.004., examples: [AC04]}
        refunds:
          type: array
          description: |
            Only in a look-up by the debtor or the creditor: the first 1,000 accepted refunds, if there are any. They
            come from your events, so one that was not sent through this gateway may appear a moment later.
          items:
            type: object
            required: [id, ledgerId, amount]
            properties:
              id: {$ref: "#/components/schemas/Id"}
              ledgerId: {$ref: "#/components/schemas/Id"}
              amount: {$ref: "#/components/schemas/Amount"}
        refunded: {$ref: "#/components/schemas/Amount", description: The sum of the refunds.}
        unverified: {type: boolean, description: Only the sender of this refund says that its original was paid.}
        text: {$ref: "#/components/schemas/Text"}
        authorisedBy: {$ref: "#/components/schemas/AuthorisedBy"}
        original: {$ref: "#/components/schemas/Id", description: Of a refund. Credit the account that has paid it.}
        originalAmount: {$ref: "#/components/schemas/Amount"}
        resumes: {$ref: "#/components/schemas/Id"}
        merchant: {$ref: "#/components/schemas/Number"}
        bill: {type: string}
        billMatch:
          type: string
          description: |
            In the creditor's events and look-ups, if the credit names a bill. `paid`: it has paid the bill.
            `refundDue`: it never will, so refund it. `undecided`: look it up again until it is decided.
          enum: [paid, refundDue, undecided]
        sourceLeg: {$ref: "#/components/schemas/Id", description: Of a payment from abroad. Its debtor has paid it.}
        agreement: {$ref: "#/components/schemas/Number"}
        maximumAmount: {$ref: "#/components/schemas/Amount"}
        validUntil: {$ref: "#/components/schemas/Day"}
        digest: {$ref: "#/components/schemas/Digest", description: Of the message.}
        messageMissing:
          type: boolean
          description: The store lacks the message, so names and accounts are missing. The sender's retry restores it.

    Event:
      type: object
      description: It has either a `payment` or a `notice`.
      required: [type]
      properties:
        type:
          type: string
          description: |
            Book `debit` and `credit`, once for each `ledgerId`.
            Respond to an `authorisationRequest`, unless the gateway stands in for you.
            `reservation`: your funds wait for the creditor. `rejection`: release what you hold for the payment.
            `confirmation`: a payment between others, which you have instructed. `agreement`: a signing without money.
            `lost`: after a disaster, the cluster has lost an event that you have got. Reverse what you have booked from
            it, and forget its `ledgerId`. If the payment is sent again, it comes as a new event.
            The other types are the subjects of notices to you. Book none of them.
          enum: [
            authorisationRequest, reservation, debit, credit, confirmation, agreement, deposit, withdrawal, rejection,
            lost, payerCode, payerCodeRefusal, recall, recallRefusal, agreementEnd,
          ]
        was:
          type: string
          description: Only with `lost`. The type of the lost event. The payment then has the status `unknown`.
        payment: {$ref: "#/components/schemas/Payment"}
        notice: {$ref: "#/components/schemas/Notice"}
        iso20022:
          type: object
          description: XML documents under their names, such as `pacs.008`, `camt.054` and `camt.056`.
          additionalProperties: {type: string}

    Statement:
      type: object
      required: [
        participant, window, currency, debits, credits, debitCount, creditCount, deposits, withdrawals, sponsored, net,
        entries,
      ]
      properties:
        participant: {$ref: "#/components/schemas/Participant"}
        window: {type: integer}
        currency: {$ref: "#/components/schemas/Currency"}
        debits: {$ref: "#/components/schemas/Sum"}
        credits: {$ref: "#/components/schemas/Sum"}
        debitCount: {type: integer}
        creditCount: {type: integer}
        deposits: {$ref: "#/components/schemas/Sum"}
        withdrawals: {$ref: "#/components/schemas/Sum"}
        sponsored:
          type: array
          description: The payments of the participants that you sponsor, as sums.
          items:
            type: object
            required: [participant, debits, credits, debitCount, creditCount]
            properties:
              participant: {$ref: "#/components/schemas/Participant"}
              debits: {$ref: "#/components/schemas/Sum"}
              credits: {$ref: "#/components/schemas/Sum"}
              debitCount: {type: integer}
              creditCount: {type: integer}
        net: {$ref: "#/components/schemas/Sum", description: By how much all this changes your funds.}
        entries: {type: array, items: {$ref: "#/components/schemas/Event"}}

    Message:
      type: object
      description: All that nodes must not know, in up to 16 KB. The record has the SHA-256 of these bytes.
      additionalProperties: false
      required: [id, amount, currency]
      properties:
        id: {$ref: "#/components/schemas/Id"}
        amount: {$ref: "#/components/schemas/Amount"}
        currency: {$ref: "#/components/schemas/Currency"}
        debtor: {$ref: "#/components/schemas/Party"}
        creditor: {$ref: "#/components/schemas/Party"}
        text: {$ref: "#/components/schemas/Text"}
        original: {$ref: "#/components/schemas/Id"}
        resumes: {$ref: "#/components/schemas/Id"}
        bill: {type: string}
        destination:
          type: object
          description: What the payee gets. The message of an exchange has it, and both legs use that message.
          additionalProperties: false
          required: [amount, currency]
          properties:
            amount: {$ref: "#/components/schemas/Amount"}
            currency: {$ref: "#/components/schemas/Currency"}
            merchant: {$ref: "#/components/schemas/Number"}
        notice:
          type: object
          description: Only in the message of a notice, whose recipient is `creditor.participant`.
          additionalProperties: false
          required: [subject]
          properties:
            subject: {$ref: "#/components/schemas/Subject"}
            reason: {$ref: "#/components/schemas/NoticeReason"}
            answers: {$ref: "#/components/schemas/Id"}
            caseId: {type: string}
            payerCode: {type: string}
            code: {type: string}
            agreement: {$ref: "#/components/schemas/Number"}
        salt: {type: string, description: Something that nodes cannot guess. It protects the accounts.}
        iso20022: {type: string, readOnly: true, description: The sender's transaction in exclusive canonical XML.}

    MerchantOrder:
      type: object
      additionalProperties: false
      required: [account, category, name, city]
      properties:
        account: {type: string, description: The directory keeps only its token., minLength: 1, maxLength: 64}
        category: {type: string, description: ISO 18245., pattern: "^[0-9]{4}$"}
        name: {type: string, description: Up to 60 bytes in UTF-8., minLength: 1, maxLength: 60}
        city: {type: string, description: Up to 30 bytes in UTF-8., minLength: 1, maxLength: 30}
        country: {type: string, description: ISO 3166. Required if your currency implies none., pattern: "^[A-Z]{2}$"}
        latinName: {type: string, description: For QR codes. By default a transliteration., pattern: "^[ -~]{0,25}$"}
        latinCity: {type: string, pattern: "^[ -~]{0,15}$"}
        status: {type: string, description: By default `active`., enum: [active, closed]}

    Merchant:
      type: object
      required: [merchant, acquirer, status, category, name, city]
      properties:
        merchant: {$ref: "#/components/schemas/Number"}
        acquirer: {$ref: "#/components/schemas/Participant"}
        status: {type: string, enum: [active, suspended, closed]}
        category: {type: string}
        name: {type: string}
        city: {type: string}
        country: {type: string}
        latinName: {type: string}
        latinCity: {type: string}

    Profile:
      type: object
      required: [participant]
      properties:
        participant: {$ref: "#/components/schemas/Participant"}
        name: {type: string}
        bic: {type: string}
        clearingSystem: {type: string}
        memberId: {type: string}
        codePrefix: {type: string, description: The first two digits of the codes that its payers show.}
        repairUrl: {type: string, description: Where its customers repair an account.}
        currency: {$ref: "#/components/schemas/Currency", description: Only of your own participants.}
        standIn: {type: boolean, description: Whether the gateway responds to your authorisation requests.}

    Position:
      type: object
      required: [
        participant, status, inDefault, currency, decimals, available, reserved, prefunded, settled, netDebitCap,
        windows,
      ]
      properties:
        participant: {$ref: "#/components/schemas/Participant"}
        status: {type: string, enum: [onboarding, active, sendSuspended, suspended, closing]}
        inDefault: {type: boolean}
        currency: {$ref: "#/components/schemas/Currency"}
        decimals: {type: integer, description: Of the currency.}
        available: {$ref: "#/components/schemas/Sum", description: What you can still pay.}
        reserved: {$ref: "#/components/schemas/Sum", description: It waits for authorisation.}
        prefunded: {$ref: "#/components/schemas/Sum", description: Deposits less withdrawals.}
        settled: {$ref: "#/components/schemas/Sum", description: The net amount of all settled windows.}
        netDebitCap: {$ref: "#/components/schemas/Sum"}
        windows:
          type: array
          items:
            type: object
            required: [window, debits, credits]
            properties:
              window: {type: integer}
              debits: {$ref: "#/components/schemas/Sum"}
              credits: {$ref: "#/components/schemas/Sum"}

    BatchSummary:
      type: object
      required: [currency, all, accepted, rejected, open, warnings]
      properties:
        currency: {$ref: "#/components/schemas/Currency"}
        all: {$ref: "#/components/schemas/Total"}
        accepted: {$ref: "#/components/schemas/Total"}
        rejected: {$ref: "#/components/schemas/Total"}
        open: {$ref: "#/components/schemas/Total", description: The rows without a final outcome.}
        warnings:
          type: array
          description: The rows that may have been paid under another date or attempt.
          items: {$ref: "#/components/schemas/Remark"}
        rows:
          type: array
          description: Only in a preview with `format=json`. A row without an outcome has the status `unknown`.
          items: {$ref: "#/components/schemas/Payment"}
        needsTotal: {type: boolean, description: Only in a preview. The file has no last line end.}
        file: {type: string, description: As with `format=csv`. Not in a preview.}
        rejectedFile: {type: string, description: As with `format=rejected`. Not in a preview.}

    Total:
      type: object
      required: [count, amount]
      properties:
        count: {type: integer}
        amount: {$ref: "#/components/schemas/Sum"}

    Remark:
      type: object
      required: [detail]
      properties:
        pointer: {type: string, description: A field of the body., examples: ["#/creditor/account"]}
        parameter: {type: string, description: A part of the path or the query.}
        line: {type: integer, description: Of a CSV file.}
        column: {type: integer, description: In characters.}
        field: {type: string, description: The name of a CSV column.}
        detail: {type: string}

    Problem:
      type: object
      description: Problem details of RFC 9457.
      required: [type, title, status, code, detail]
      properties:
        type: {type: string, format: uri}
        title: {type: string}
        status: {type: integer}
        code: {type: string, description: The last part of `type`., examples: [invalid, idConflict]}
        detail: {type: string, description: "What has happened, and what to do."}
        errors:
          type: array
          items: {$ref: "#/components/schemas/Remark"}
        payment: {$ref: "#/components/schemas/Payment", description: The other payment, of `idConflict` or a duplicate.}
        next: {type: string, description: The cursor after a gap in the events.}
