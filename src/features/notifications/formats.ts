/** What each kind of receiver expects. Pure. */

export interface Format {
  /** Undefined if the body is the whole message as JSON. */
  readonly template: string | undefined
  /** Prevents the receiver from interpreting text as markup. */
  readonly escape: (text: string) => string
  /** The pause after each message, which keeps a watch below the receiver's rate limit. */
  readonly pauseMs: number
  /** How often ongoing failures must be resent to the receiver. 0 means never. */
  readonly repeatMs: number
  /** The size limit for the title and the text together. */
  readonly textBytesMax: number
  /** Finds the error in the body of a response, whose status may report success. */
  readonly errorIn?: (answer: string) => 'refused' | 'busy' | undefined
  /** The receiver tracks alerts per service or node, and accepts one alert per request. See alerts.ts. */
  readonly isBySubject?: true
}

/** For responses in which the first of `fields` must be 0. `busyCodes` do not indicate a problem with the message. */
const codeIn =
  (fields: readonly string[], busyCodes: readonly unknown[]): NonNullable<Format['errorIn']> =>
  (answer) => {
    let json: Readonly<Record<string, unknown>> | null = null
    try {
      json = JSON.parse(answer) as typeof json
    } catch {
      return 'refused'
    }
    const code = fields.map((name) => json?.[name]).find((each) => each !== undefined)
    // Feishu uses the same code for rate limiting and for a bad request.
    const isBusy = busyCodes.includes(code) || json?.['msg'] === 'too many request'
    return code === 0 ? undefined : isBusy ? 'busy' : 'refused'
  }

/** Workflows return 202 without a body. The older connectors put the status of a failed delivery into a text. */
const teamsError: Format['errorIn'] = (answer) => {
  const status = /returned HTTP error (\d+)/.exec(answer)?.[1]
  if (status === undefined) return answer.includes('delivery failed') ? 'refused' : undefined
  return isRefusal(Number(status)) ? 'refused' : 'busy'
}

/** Webhooks report errors by status, but `chat.postMessage` returns them with status 200. */
const slackError: Format['errorIn'] = (answer) => {
  if (!/^\s*\{\s*"ok"\s*:\s*false/.test(answer)) return undefined
  return /"(?:rate_?limited|service_unavailable|request_timeout)"/.test(answer) ? 'busy' : 'refused'
}

/** Whether the status may be caused by the message, rather than by load or the network path to the receiver. */
export const isRefusal = (status: number): boolean => ![408, 425, 429, 502, 503, 504].includes(status)

const zeroWidthSpace = '\u200b'

/** Breaks up mentions such as `@all`, and links such as `[text](url)`. */
const breakMarkup = (text: string): string => text.replaceAll(/@|\](?=\()/g, `$&${zeroWidthSpace}`)

const escapeSlack = (text: string): string =>
  breakMarkup(text).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')

/** These receivers do not support entities in plain text, so angle brackets are replaced with lookalike characters. */
const escapeTags = (text: string): string => breakMarkup(text).replaceAll('<', '＜').replaceAll('>', '＞')

/** Cards replace `{{DATE(…)}}` and `{{TIME(…)}}` in any text. */
const escapeCard = (text: string): string => escapeTags(text).replaceAll(/\{(?=\{)/g, `{${zeroWidthSpace}`)

const alertLabels = (
  severity: string,
  outage = 'Outage',
): string => `"labels": { {{#${outage}}}"outage": "{{${outage}}}",{{/${outage}}}{{#Namespace}}"namespace": "{{Namespace}}",{{/Namespace}}
    {{#HostNamespaces}}"host_namespaces": "{{HostNamespaces}}",{{/HostNamespaces}}
    "alertname": "HealthCheckFailing", "severity": "{{${severity}}}", "datacenter": "{{Datacenter}}", "watch": "{{Watch}}",
    "node": "{{Node}}", "service": "{{ServiceName}}", "service_id": "{{ServiceID}}", "check": "{{CheckID}}",
    "team": "{{ServiceMeta.team}}{{^ServiceMeta.team}}{{NodeMeta.team}}{{/ServiceMeta.team}}" }`

const alerts = `[{{#Checks}}
  {{#Previous}}{ ${alertLabels('Previous')},
    "startsAt": "{{Since}}", "endsAt": "{{Time}}" },{{/Previous}}
  {{#IsRelapse}}{ ${alertLabels('Status', 'PreviousOutage')},
    "startsAt": "{{Since}}", "endsAt": "{{Time}}" },{{/IsRelapse}}
  { ${alertLabels('Status')},
    "annotations": { "summary": "{{Summary}}", "description": "{{Output}}"{{#Notes}}, "notes": "{{Notes}}"{{/Notes}}
      {{#ServiceState}}, "health": "{{ServiceState}}, {{Healthy}} of {{Instances}} healthy"{{/ServiceState}} },
    {{#Link}}"generatorURL": "{{Link}}",{{/Link}}
    "startsAt": "{{Since}}", "endsAt": "{{EndsAt}}" }{{^Last}},{{/Last}}
{{/Checks}}]`

/** A `TextRun` does not render Markdown, unlike a `TextBlock`. */
const card = `{ "type": "message", "attachments": [{
  "contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": null,
  "content": { "type": "AdaptiveCard", "version": "1.2", "msteams": { "width": "Full" },
    {{#Link}}"actions": [{ "type": "Action.OpenUrl", "title": "Open in Proconsul", "url": "{{Link}}" }],{{/Link}}
    "body": [{ "type": "RichTextBlock", "inlines": [{ "type": "TextRun", "weight": "Bolder", "text": "{{Title}}" }] }
      {{#Lines}}, { "type": "RichTextBlock", "inlines": [{ "type": "TextRun", "text": "{{Line}}" }] }{{/Lines}}] } }] }`

const pagerEvent = `{ "dedup_key": "{{DedupKey}}",
  "event_action": "{{#IsRecovery}}resolve{{/IsRecovery}}{{^IsRecovery}}trigger{{/IsRecovery}}",
  "client": "Proconsul", {{#Link}}"client_url": "{{Link}}",{{/Link}}
  "payload": { "summary": "{{Title}}", "source": "{{Datacenter}}", "severity": "{{Status}}", "timestamp": "{{Time}}",
    "class": "{{Event}}", {{#Namespaces}}"group": "{{Namespaces}}", {{/Namespaces}}"custom_details": { "text": "{{Text}}", "watch": "{{Watch}}" } } }`

const chatText = '{ "msgtype": "text", "text": { "content": "{{Title}}\\n{{Text}}" } }'

const plain = {
  template: undefined,
  escape: (text: string): string => text,
  pauseMs: 0,
  repeatMs: 0,
  textBytesMax: 4_000,
}

export const formats = {
  json: plain,
  slack: {
    ...plain,
    template:
      '{ "text": "{{Title}}\\n{{Text}}", "mrkdwn": false, "unfurl_links": false, "unfurl_media": false }',
    escape: escapeSlack,
    pauseMs: 1_000,
    errorIn: slackError,
  },
  dingtalk: {
    ...plain,
    template: chatText,
    escape: escapeTags,
    pauseMs: 3_100,
    errorIn: codeIn(['errcode'], [-1, 130_101, 410_100, 660_026]),
  },
  feishu: {
    ...plain,
    template: '{ "msg_type": "text", "content": { "text": "{{Title}}\\n{{Text}}" } }',
    escape: escapeTags,
    pauseMs: 700,
    errorIn: codeIn(['code', 'StatusCode'], [11_232]),
  },
  wecom: {
    ...plain,
    template: chatText,
    escape: escapeTags,
    pauseMs: 3_100,
    textBytesMax: 2_048,
    errorIn: codeIn(['errcode'], [-1, 45_009, 45_033]),
  },
  teams: { ...plain, template: card, escape: escapeCard, pauseMs: 1_000, errorIn: teamsError },
  pagerduty: { ...plain, template: pagerEvent, pauseMs: 1_000, isBySubject: true },
  alertmanager: { ...plain, template: alerts, repeatMs: 60_000 },
} as const satisfies Readonly<Record<string, Format>>

export type FormatName = keyof typeof formats

export const isStateful = (name: FormatName): boolean => 'isBySubject' in formats[name]
