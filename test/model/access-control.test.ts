import { testSeeds } from './seeds.ts'

testSeeds(true)
