import { describe } from 'vitest'
import { findProgram } from '../support/find-program.ts'
import { testSeeds } from './seeds.ts'

describe.skipIf(!findProgram('envoy'))('two datacenters', () => testSeeds('datacenters', false, 3))
