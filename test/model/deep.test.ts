import { describe } from 'vitest'
import { deepSeeds, testSeeds } from './seeds.ts'

describe('without access control', () => testSeeds('registry', false, 40, deepSeeds))
describe('with access control', () => testSeeds('registry', true, 40, deepSeeds))
