import { describe } from 'vitest'
import { findProgram } from '../support/find-program.ts'
import { testSeeds } from './seeds.ts'

describe.skipIf(!findProgram('envoy'))('the mesh', () => testSeeds('mesh', true, 5))
