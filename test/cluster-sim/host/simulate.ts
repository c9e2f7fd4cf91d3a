import { replaceGlobals } from './globals.ts'
import { Host } from './host.ts'
import { Kernel } from './kernel/kernel.ts'
import { releaseHttpSockets } from './network/http-sockets.ts'
import type { Result, Simulation, World } from './world.ts'

const realSetImmediate = setImmediate

/** Runs the scenario to its end on virtual time. Nothing else in this process runs meanwhile. */
export function simulate<T>(
  simulation: Simulation,
  scenario: (world: World) => Promise<T>,
): Promise<Result<T>> {
  return new Promise((resolve) => realSetImmediate(() => resolve(run(simulation, scenario) as Result<T>)))
}

function run(simulation: Simulation, scenario: (world: World) => Promise<unknown>): Result<unknown> {
  const kernel = new Kernel(simulation)
  const restoreGlobals = replaceGlobals(kernel)
  try {
    return kernel.run(() => {
      const host = new Host(simulation)
      kernel.schedule(host.scenario, 0, () => {
        scenario(host).then((value) => kernel.finish({ value }), host.scenario.crash)
      })
    })
  } finally {
    releaseHttpSockets()
    restoreGlobals()
  }
}
