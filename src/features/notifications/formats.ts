/** What each kind of receiver expects. Pure. */

export interface Format {
  /** Undefined if the body is the whole message as JSON. */
  readonly template: string | undefined
  /** Keeps the receiver from reading a text as its own markup. */
  readonly escape: (text: string) => string
  /** The pause after each message, which keeps a watch below the receiver's rate limit. */
  readonly pauseMs: number
  /** How often the receiver wants to hear again what still fails. 0 means never. */
  readonly repeatMs: number
  /** The fields of an answer with status 200 that report an error unless they are 0. */
  readonly codeFields?: readonly string[]
}

const zeroWidthSpace = '\u200b'

/** Breaks up mentions such as `@all`, and links such as `[text](url)`. */
const breakMarkup = (text: string): string => text.replaceAll(/@|\](?=\()/g, `$&${zeroWidthSpace}`)

const escapeSlack = (text: string): string =>
  breakMarkup(text).replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;')

/** These receivers have no entities in plain text, so tags get brackets that only look the same. */
const escapeTags = (text: string): string => breakMarkup(text).replaceAll('<', '＜').replaceAll('>', '＞')

const alertLabels = (severity: string): string => `"labels": {
    "alertname": "HealthCheckFailing", "severity": "{{${severity}}}", "datacenter": "{{Datacenter}}", "watch": "{{Watch}}",
    "node": "{{Node}}", "service": "{{ServiceName}}", "service_id": "{{ServiceID}}", "check": "{{CheckID}}" }`

const alerts = `[{{#Checks}}
  {{#Previous}}{ ${alertLabels('Previous')},
    "startsAt": "{{Since}}", "endsAt": "{{Time}}" },{{/Previous}}
  { ${alertLabels('Status')},
    "annotations": { "summary": "{{Summary}}", "description": "{{Output}}" },
    "startsAt": "{{Since}}", "endsAt": "{{EndsAt}}" }{{^Last}},{{/Last}}
{{/Checks}}]`

const plain = { template: undefined, escape: (text: string): string => text, pauseMs: 0, repeatMs: 0 }

export const formats = {
  json: plain,
  slack: {
    ...plain,
    template:
      '{ "text": "{{Title}}\\n{{Text}}", "mrkdwn": false, "unfurl_links": false, "unfurl_media": false }',
    escape: escapeSlack,
    pauseMs: 1_000,
  },
  dingtalk: {
    ...plain,
    template: '{ "msgtype": "text", "text": { "content": "{{Title}}\\n{{Text}}" } }',
    escape: escapeTags,
    pauseMs: 3_100,
    codeFields: ['errcode'],
  },
  feishu: {
    ...plain,
    template: '{ "msg_type": "text", "content": { "text": "{{Title}}\\n{{Text}}" } }',
    escape: escapeTags,
    pauseMs: 700,
    codeFields: ['code', 'StatusCode'],
  },
  alertmanager: { ...plain, template: alerts, repeatMs: 60_000 },
} as const satisfies Readonly<Record<string, Format>>

export type FormatName = keyof typeof formats
