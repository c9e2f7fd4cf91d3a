import { isFull } from '../support/full.ts'
import { seeds, testSeeds } from './seeds.ts'

// `cluster-sim/model.test.ts` runs the other seeds on simulated agents.
const withAccessControl = seeds.registry.withAccessControl.slice(0, isFull ? undefined : 1)

testSeeds('registry', true, 40, { open: [], withAccessControl })
