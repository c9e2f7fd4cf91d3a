/** What `validate` says about watches of the type `health_changes`. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { formats } from '../../../src/features/notifications/formats.ts'
import { client, load, write } from '../../config/loading.ts'

const watch = (fields: object = {}): object => ({ type: 'health_changes', args: ['notify'], ...fields })
const loaded = (watches: readonly object[], flags = '-dev') =>
  load(`${flags} -config-file=${write('watches.json', { watches })}`)

test.each([
  [{ template: '{"a": "{{Titles}}"}' }, 'template: At 1:8: unknown variable {{Titles}}; did you mean Title?'],
  [{ template: '{"a": "{{Output}}"}' }, 'unknown variable {{Output}}; the available variables are ID, Watch'],
  [{ template: '{"a": "{{constructor}}"}' }, 'unknown variable {{constructor}}'],
  [{ template: '{"a":\n {{Title}}}' }, 'At 2:2: Title is a string; put it in quotes'],
  [{ template: '{"a": "\\{{Title}}"}' }, 'a backslash cannot precede a tag'],
  [{ template: '{"a": "{{Title"}' }, 'At 1:8: this tag is not closed'],
  [{ template: '{"a": "{{Checks}}"}' }, 'Checks is a list'],
  [{ template: '[{{#Checks}}1]' }, 'At 1:2: the section Checks has no {{/Checks}}'],
  [{ template: '[{{/Checks}}]' }, '{{/Checks}} closes no open section'],
  [
    { template: '[{{#IsRecovery}}"{{/IsRecovery}}{{Title}}"]' },
    'the section IsRecovery has an odd number of quotes',
  ],
  [{ template: '"{{#Checks}}{{#Checks}}{{/Checks}}{{/Checks}}"' }, 'cannot be nested inside itself'],
  [
    { template: '[{{#Checks}}{"id": {{Count}}}{{/Checks}}]' },
    'comma expected in JSON, at the end of: [{"id": 2}{',
  ],
  [{ template: '[{{#Checks}}{{#IsRelapse}},{{/IsRelapse}}{{/Checks}}]' }, 'its result is not valid'],
  [{ template: '[]', format: 'feishu' }, 'Feishu expects an object'],
  [{ filter: 'Servce == web' }, 'filter: Selector "Servce" is not valid; the selectors are Node, '],
  [{ for: '30' }, 'for: expected a duration of up to 24h, such as "30s", got "30"'],
  [
    { format: 'mail' },
    'format: expected one of json, slack, dingtalk, feishu, wecom, teams, pagerduty, alertmanager',
  ],
  [{ max_length: 10 }, 'max_length: expected a number of bytes from 200'],
  [{ template: '"{{#Checks}}{{ServiceMeta}}{{/Checks}}"' }, 'write one as {{ServiceMeta.team}}'],
  [{ template: '"{{Title.a}}"' }, 'unknown variable {{Title.a}}'],
  [{ filter: 'Node < 3' }, 'Invalid match operator "Less"'],
  [
    { format: 'pagerduty', args: undefined, http_handler_config: { path: 'http://127.0.0.1' } },
    'needs the integration key',
  ],
  [{ format: 'alertmanager', repeat: '0s' }, 'repeat: the format alertmanager needs at least 1s'],
  [{ secret: 's' }, 'secret: only HTTP handlers'],
  [{ name: 'a b' }, 'name: expected up to 64 letters'],
  [{ filtr: '' }, 'did you mean filter?'],
  [{ type: 'health_change' }, 'agent_service, health_changes'],
])('%j is refused', (fields, problem) => {
  expect(loaded([watch(fields)]).problems).toEqual([expect.stringContaining(problem)])
})

test.each([
  ['Status == Critical', 1],
  ['Status != Warning and ServiceState == "Down"', 2],
  ['Status matches "^fail"', 1],
  ['Status != passing and Status matches "crit" and Healthy <= 1', 0],
])('the filter %s loads, with %i warnings', (filter, count) => {
  const { problems, warnings } = loaded([watch({ filter })])
  expect([problems, warnings.filter((each) => each.includes('never matches')).length]).toEqual([[], count])
})

test('the URL of the web UI must be one that can go into a message', () => {
  const problemsOf = (external_url: string) =>
    load(`-dev -config-file=${write('ui.json', { ui_config: { external_url } })}`).problems
  expect(problemsOf('https://registry.example.com')).toEqual([])
  for (const url of ['registry', 'https://a:b@registry', 'https://registry/?a'])
    expect(problemsOf(url)).toEqual([expect.stringContaining('ui_config.external_url: expected')])
})

test('each watch needs its own name', () => {
  expect(loaded([watch(), watch()]).problems).toEqual([
    expect.stringContaining('two watches have the name default'),
  ])
  expect(loaded([watch(), watch({ name: 'other' })]).problems).toEqual([])
})

test('a client agent warns of the watch, and runs only the others', () => {
  const { config, warnings } = loaded(
    [watch(), { type: 'nodes', args: ['list'] }],
    `${client} -bind=10.0.0.4`,
  )
  expect(config?.watches).toMatchObject([{ subject: { type: 'nodes' } }])
  expect(warnings).toContainEqual(expect.stringContaining('has no effect on a client agent'))
})

test.each(Object.entries(formats).filter(([, { template }]) => template !== undefined))(
  'the template of the format %s can be the start of your own',
  (_, { template }) => expect(loaded([watch({ template })]).problems).toEqual([]),
)

test('the manual names each format, and its examples are valid', () => {
  const manual = readFileSync(join(import.meta.dirname, '../../../docs/monitoring.md'), 'utf8')
  for (const name of Object.keys(formats)) expect(manual).toContain(`\`${name}\``)
  const examples = [...manual.matchAll(/```hcl\n(.*?)```/gs)]
  expect(
    examples.map(([, text]) => load(`-dev -config-file=${write('example.hcl', text)}`).problems),
  ).toEqual(examples.map(() => []))
})

test('a template that 0.7.0 accepted still lets its server start', () => {
  const template = '[{{#Checks}}{{#Notes}}"{{Notes}}"{{/Notes}}{{/Checks}}]'
  expect(loaded([watch({ template })]).problems).toEqual([])
})
