/** For `record.ts`: the automatic ports that an agent saves. */
import type { AgentProcess } from '../support/agent-process.ts'
import { eventually } from '../support/eventually.ts'
import { untilSaved } from './record-local-files.ts'

/** Services in the configuration, each with a sidecar that exposes its check. Without saved ports, their order decides. */
export const sidecarFlags = (host: string, names: readonly string[]): string[] =>
  names.map(
    (name) => `-hcl=services {
      name = "${name}" port = 80
      check { http = "http://${host}:1/${name}" interval = "1h" }
      connect { sidecar_service { proxy { expose { checks = true } } } }
    }`,
  )

/** The ports of the sidecar and of the exposed check, for each of these services. */
export function portsOf(agent: AgentProcess, names: readonly string[]): Promise<number[][]> {
  return eventually('the checks are exposed', async () => {
    const services = await agent.get<Record<string, { Port: number }>>('/v1/agent/services')
    const checks = await agent.get<Record<string, { ExposedPort: number }>>('/v1/agent/checks')
    const ports = names.map((name) => [
      services[`${name}-sidecar-proxy`]?.Port ?? 0,
      checks[`service:${name}`]?.ExposedPort ?? 0,
    ])
    return !ports.flat().includes(0) && ports
  })
}

export async function untilPortsSaved(agent: AgentProcess, names: readonly string[]): Promise<void> {
  for (const folder of ['sidecar-ports', 'exposed-ports'])
    for (const name of names) await untilSaved(agent, `${folder}/*.json`, `${name}-sidecar-proxy`)
}
