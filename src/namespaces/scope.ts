/** The tools for the parts of one namespace, which come and go while the agent runs. */
import type { Conditions } from '../agent/telemetry/conditions.ts'
import type { Telemetry } from '../agent/telemetry/telemetry.ts'
import type { Condition } from '../domain/condition.ts'
import { Shutdown } from '../base/shutdown.ts'
import type { ConditionSink } from '../ports/conditions.ts'
import type { Tools } from '../ports/tools.ts'

export interface Scope {
  readonly namespace: string
  /** Log lines name the namespace, and gauges add to those of `default`. */
  readonly tools: Tools
  readonly conditions: ConditionSink
  /** Also removes the gauges and conditions. */
  readonly shutdown: Shutdown
}

export type OpenScope = (namespace: string) => Scope

export function scopeOpener(
  tools: Tools & { readonly metrics: Telemetry },
  conditions: Conditions,
): OpenScope {
  const { metrics, log } = tools
  return (namespace) => {
    const shutdown = new Shutdown()
    const label = `namespace "${namespace}"`
    const named = ({ message, ...rest }: Condition): Condition => ({
      ...rest,
      namespace,
      message: message.includes(label) ? message : `in ${label}: ${message}`,
    })
    return {
      namespace,
      shutdown,
      tools: {
        ...tools,
        log: log.child({ namespace }),
        metrics: {
          meter: (name, labels) => metrics.meter(name, labels),
          labelledGauge: (name, read) => metrics.labelledGauge(name, read),
          gauge: (name, read) => shutdown.push(metrics.addToGauge(name, read)),
        },
      },
      conditions: { add: (read, options) => shutdown.push(conditions.add(() => read().map(named), options)) },
    }
  }
}
