import { testSeeds } from './seeds.ts'

testSeeds(false)
