import type { AgentConfig } from '../../../config/config.ts'
import { oneOf } from '../../../config/converters.ts'
import { featureSettings, settingsOf } from '../../../config/feature-settings.ts'
import { setting } from '../../../config/setting.ts'
import type { DefaultPolicy } from './intention.ts'

export const intentionSettings = featureSettings({
  name: 'intentions',
  title: 'Intentions',
  fields: {
    defaultPolicy: setting('default_intention_policy', {
      kind: 'text',
      defaultMeans: "deny if acl.default_policy is deny and enforced, otherwise the servers' default",
      help: 'Whether a call that no intention covers is allowed: `allow` or `deny`',
      example: '"deny"',
      debug: 'DefaultIntentionPolicy',
      convert: (text, resolver, key): DefaultPolicy | '' =>
        text === undefined ? '' : oneOf(['allow', 'deny'])(text, resolver, key),
    }),
  },
})

/** This agent's own default policy. Without one, a client agent uses the servers' default, and a server `serverDefault`. */
export function ownDefaultPolicy(config: AgentConfig): DefaultPolicy | undefined {
  const { defaultPolicy } = settingsOf(config, intentionSettings)
  if (defaultPolicy) return defaultPolicy
  return config.acl.enabled && !config.acl.trial && config.acl.defaultPolicy === 'deny' ? 'deny' : undefined
}
