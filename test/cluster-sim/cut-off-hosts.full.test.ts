import { vi } from 'vitest'
import { allHostsCutOff } from './procedures/cut-off-hosts.ts'
import { testProcedures } from './procedures/site.ts'

// Each takes several minutes of processor time.
vi.setConfig({ testTimeout: 1_800_000 })
testProcedures(allHostsCutOff(200), [1], ['current'])
