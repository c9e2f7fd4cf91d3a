/** Processes on a loopback subnet. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { withMemoryProbe } from '../../support/agent-memory.ts'
import { AgentProcess } from '../../support/agent-process.ts'
import type { Machines } from './machines.ts'

export class RealMachines implements Machines {
  readonly net: string
  readonly program: string
  readonly folder = mkdtempSync(join(tmpdir(), 'proconsul-model-'))

  constructor(net: string, program: string) {
    this.net = net
    this.program = program
  }

  agent(host: string, name: string, flags: readonly string[]): AgentProcess {
    const agent = new AgentProcess(host, name, flags)
    agent.program = this.program
    agent.environment = withMemoryProbe
    return agent
  }

  writeFile(path: string, text: string): void {
    writeFileSync(path, text)
  }

  removeFolder(): void {
    rmSync(this.folder, { recursive: true, force: true })
  }
}
