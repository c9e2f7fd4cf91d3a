import { testSeeds } from './seeds.ts'

testSeeds('registry', false, 40)
