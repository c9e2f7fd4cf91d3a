/** For tests: bundles in a temporary folder, and workers, which all end with the file. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll } from 'vitest'
import { buildBundles } from './host/bundle.ts'
import type { Bundles, SourceEdit } from './host/world.ts'
import { Worker } from './search/workers.ts'

export interface Fixture {
  build(edit?: SourceEdit): Promise<Bundles>
  newWorker(): Worker
}

export function useSimulator(): Fixture {
  const folder = mkdtempSync(join(tmpdir(), 'proconsul-cluster-sim-'))
  const workers: Worker[] = []
  afterAll(async () => {
    await Promise.all(workers.map((worker) => worker.stop()))
    rmSync(folder, { recursive: true })
  })
  return {
    build: (edit) => buildBundles(folder, { releases: ['current', '0.5.0'], ...(edit && { edit }) }),
    newWorker: () => workers[workers.push(new Worker()) - 1] as Worker,
  }
}
