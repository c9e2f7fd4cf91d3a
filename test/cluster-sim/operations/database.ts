/** What happens to the database. */
import { drawDuration, routine, seconds } from './operation.ts'

export const databaseOperations = {
  'switch-over': routine({
    // The short gaps meet the sync that the first step of a tool causes.
    draw: (dice) => ({ count: dice.pick([1, 1, 9]), gapMsMax: dice.pick([0, 200, 200, 2_000]) }),
    async perform({ database, world }, { count, gapMsMax }, tell) {
      for (let done = 0; done < count && database.members.length > 0; done++) {
        const gapMs = Math.round(Math.random() * gapMsMax)
        const change = database.hasTool
          ? 'a tool switches the roles of orders'
          : 'the members of orders register with switched roles'
        tell(`${change}, within ${gapMs} ms`)
        await database.switchOver(gapMs)
        await world.sleep(6_000)
      }
    },
  }),

  'freeze-member': routine({
    draw: (dice) => ({ number: dice.pick([0, 1]), forMs: drawDuration(dice) }),
    async perform({ database, world }, { number, forMs }, tell) {
      const member = database.members[number]
      if (!member) return
      tell(`${member.id} freezes for ${seconds(forMs)}`, member.agent)
      const end = member.freeze()
      await world.sleep(forMs)
      end()
    },
  }),
}
