/** Counts the values of a protobuf message before it is decoded. Two bytes become an object, so its length is a poor guide. */
import protobuf from 'protobufjs'

const lengthDelimited = 2
const depthMax = 100
const wireTypes: Readonly<Record<string, number>> = protobuf.types.basic

type Slot = Pick<protobuf.Field, 'type' | 'resolvedType'> &
  Partial<Pick<protobuf.MapField, 'keyType' | 'repeated'>>
type Slots = Readonly<Record<number, Slot | undefined>>

/** Throws if the bytes are not a message of this type. */
export function hasMoreValues(valuesMax: number, type: protobuf.Type, bytes: Uint8Array): boolean {
  // Each value takes a byte at least.
  if (bytes.length <= valuesMax) return false
  const reader = protobuf.Reader.create(bytes)
  let values = 0
  const walk = (slots: Slots, end: number, depth: number): void => {
    if (depth > depthMax) throw new Error(`the message is nested more than ${depthMax} levels deep`)
    while (reader.pos < end && ++values <= valuesMax) {
      const tag = reader.uint32()
      const [slot, wireType] = [resolved(slots[tag >>> 3]), tag & 7]
      const inner = slot && slotsIn(slot)
      if (!slot || (!inner && wireType === (wireTypes[slot.type] ?? 0))) reader.skipType(wireType)
      // The decoder goes by the number of a field, and would read other values than those that are counted here.
      else if (wireType !== lengthDelimited || !(inner ?? slot.repeated))
        throw new Error(`field ${tag >>> 3} has the wrong wire type`)
      else if (inner) walk(inner, reader.uint32() + reader.pos, depth + 1)
      else values += reader.bytes().length
    }
    if (reader.pos !== end && values <= valuesMax) throw new Error('a field ends after its message')
  }
  walk(type.fieldsById, bytes.length, 0)
  return values > valuesMax
}

/** An entry of a map is a message of its key and its value. */
function slotsIn({ keyType, type, resolvedType }: Slot): Slots | undefined {
  if (keyType) return { 1: { type: keyType, resolvedType: null }, 2: { type, resolvedType } }
  return resolvedType instanceof protobuf.Type ? resolvedType.fieldsById : undefined
}

const resolved = (slot: Slot | undefined): Slot | undefined =>
  slot instanceof protobuf.ReflectionObject ? (slot.resolve() as protobuf.Field) : slot
