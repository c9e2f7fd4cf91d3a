/** The list beside this file has the names that the last release offered. One may go only with an upgrade step. */
import { expect, test } from 'vitest'
import { listed, unannouncedRemovals } from '../../scripts/surface/main.ts'
import { withoutUpgradeStep } from '../../scripts/surface/upgrade-steps.ts'

test('every name of the last release still exists, or has an upgrade step in the changelog', () => {
  expect(unannouncedRemovals).toEqual([])
})

test.each([
  'route PUT /v1/txn',
  'parameter readKey recurse',
  'field PreparedQuery.Service.Failover.NearestN',
  'flag kv put -cas',
  'setting limits.kv_versions',
  'metric raft.apply',
  'export proconsul startAgent',
  'export @proconsul/client Client.kv.get',
  'export @proconsul/client ReadOptions.waitMs',
])('the list protects names such as %s', (name) => expect(listed).toContain(name))

const changelogWith = (text: string): string =>
  `# Changelog\n\n## Unreleased\n\n${text}\n\n## 1.0.0\n\n### Before you upgrade\n- Remove \`earlier\`.\n`

test.each([
  ['setting a.b', '### Before you upgrade\n1. Remove `a.b`.', true],
  ['setting a.b', '**Before you upgrade.** First this.\n\n1. Remove `a.b = 1`.', true],
  ['flag kv put -cas', '### Before you upgrade\n- `kv put -cas` is gone.', true],
  ['field Self.Config.Old', '### Before you upgrade\n- Read `New` instead of `Config.Old`.', true],
  ['route GET /v1/a', '### Before you upgrade\n- `GET /v1/a` is gone.', true],
  ['route GET /v1/a', '### Before you upgrade\n- `GET /v1/a/b` is gone.', false],
  ['setting a.b', '### Before you upgrade\n- Remove `a.b_c`, `a.b.c` and `x_a.b`.', false],
  ['setting port', '### Before you upgrade\n- Open the port.', false],
  ['setting a.b', '### Before you upgrade\n- Nothing.\n\n**Removed**\n- `a.b`', false],
  ['setting a.b', '### Removed\n- `a.b`', false],
  ['setting earlier', '', false],
])('the removal of %s, with the text %j, has a step: %s', (name, text, hasStep) => {
  expect(withoutUpgradeStep([name], '1.0.0', changelogWith(text))).toEqual(hasStep ? [] : [name])
})

test('the parts of a removed name need no step of their own', () => {
  const owners = ['command kv put', 'operation readKey GET /v1/kv/{key}', 'field Self.Config']
  const parts = [
    'flag kv put -cas',
    'parameter readKey raw',
    'field readKey.200.Key',
    'field Self.Config.Old',
  ]
  const others = ['flag kv putter -cas', 'field Self.Configs']
  expect(withoutUpgradeStep([...owners, ...parts, ...others], '1.0.0', '')).toEqual([...owners, ...others])
})
