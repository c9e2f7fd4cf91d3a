/**
 * Offers the members a turn each, round after round, until none takes one. A member that has taken its turn moves to
 * the end of the map, so the next call begins with those that were left out. `take` may change the map. Pure.
 */
export function takeTurns<Key, Value>(
  members: Map<Key, Value>,
  take: (value: Value, key: Key) => boolean,
): void {
  for (const [key, value] of members) {
    if (take(value, key) && members.get(key) === value) {
      members.delete(key)
      members.set(key, value)
    }
  }
}
