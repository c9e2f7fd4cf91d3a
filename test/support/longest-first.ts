import { relative } from 'node:path'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { recordedTimes } from './file-times.ts'

/** Starts the longest files first, so that none of them runs alone at the end. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const recorded = new Map(recordedTimes().map(({ file, elapsedMs }) => [file, elapsedMs]))
    const elapsedMs = ({ moduleId }: TestSpecification): number =>
      recorded.get(relative(this.ctx.config.root, moduleId)) ?? 0
    return (await super.sort(files)).toSorted((a, b) => elapsedMs(b) - elapsedMs(a))
  }
}
