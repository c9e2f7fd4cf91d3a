import { testSeeds } from './seeds.ts'

testSeeds('registry', true, 40)
