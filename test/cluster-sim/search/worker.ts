/** The process in which a `Worker` runs its plans. */
import { attempt, type Attempt } from './attempt.ts'

process.on('message', (message: Attempt) => {
  attempt(message).then(
    (outcome) => process.send?.({ outcome }),
    ({ message }: Error) => process.send?.({ error: message }),
  )
})
