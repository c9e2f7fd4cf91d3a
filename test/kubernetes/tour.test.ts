import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'

const canRunNode = process.platform === 'linux' && process.arch === 'x64' && process.getuid?.() === 0

test.runIf(canRunNode)(
  'the chart and examples/kubernetes.yaml work on a whole node',
  { timeout: 2_400_000 },
  async () => {
    const { stdout } = await promisify(execFile)(process.execPath, [join(import.meta.dirname, 'main.ts')])
    console.log(stdout)
    expect(stdout).toContain('ok: the example runs')
  },
)
