import { expect, test } from 'vitest'
import { Cancellation } from '../../../../src/base/cancellation.ts'
import { silentLogger } from '../../../../src/base/logger.ts'
import { recordDefault, serverDefault } from '../../../../src/features/mesh/intentions/server-default.ts'
import { client, load, write } from '../../../config/loading.ts'
import { LocalRegistry } from '../../../support/local-registry.ts'

const acl = { enabled: true, default_policy: 'deny' }
const trial = { acl: { ...acl, trial: true } }
const settings = {
  off: {},
  trial,
  enforced: { acl },
  denying: { default_intention_policy: 'deny' },
  'trial that denies': { ...trial, default_intention_policy: 'deny' },
  'trial that allows': { ...trial, default_intention_policy: 'allow' },
}

test.each<[(keyof typeof settings)[], string]>([
  [['off', 'trial', 'trial'], 'allow allow allow'],
  [['off', 'trial', 'enforced', 'trial'], 'allow allow deny deny'],
  [['enforced', 'off', 'trial'], 'deny allow allow'],
  [['off', 'denying', 'trial'], 'allow deny deny'],
  [['off', 'trial that denies'], 'allow deny'],
  // A new cluster, or one that release 0.6.0 has run in trial mode.
  [['trial', 'trial that allows'], 'deny allow'],
])('leaders with the settings %j have the defaults: %s', async (leaders, expected) => {
  const registry = new LocalRegistry()
  const seen: string[] = []
  for (const name of leaders) {
    const config = load(`${client} -config-file=${write('mesh.json', settings[name])}`).config!
    await recordDefault(config, registry, silentLogger).run(new Cancellation())
    seen.push(serverDefault(config, registry.state)())
  }
  expect(seen.join(' ')).toBe(expected)
})
