import type { AgentConfig } from '../../../config/config.ts'
import { featureSettings, settingsOf } from '../../../config/feature-settings.ts'
import { setting } from '../../../config/setting.ts'
import type { DefaultPolicy } from './intention.ts'

export const intentionSettings = featureSettings({
  name: 'intentions',
  title: 'Intentions',
  fields: {
    defaultPolicy: setting('default_intention_policy', {
      // Release 0.3.0 accepted any value here.
      kind: 'any',
      defaultMeans: "deny if acl.default_policy is deny and enforced, otherwise the servers' default",
      help: 'Whether a call that no intention covers is allowed: `allow` or `deny`',
      example: '"deny"',
      debug: 'DefaultIntentionPolicy',
      convert(value, { warnings }, key): DefaultPolicy | '' {
        if (value === undefined) return ''
        if (value === '' || value === 'allow' || value === 'deny') return value
        warnings.push(
          `${key} = ${JSON.stringify(value)}: expected "allow" or "deny"; it is treated as "deny"`,
        )
        return 'deny'
      },
    }),
  },
})

/** This agent's own default policy. Without one, a client agent uses the servers' default, and a server `serverDefault`. */
export function ownDefaultPolicy(config: AgentConfig): DefaultPolicy | undefined {
  const { defaultPolicy } = settingsOf(config, intentionSettings)
  if (defaultPolicy) return defaultPolicy
  return config.acl.enabled && !config.acl.trial && config.acl.defaultPolicy === 'deny' ? 'deny' : undefined
}
