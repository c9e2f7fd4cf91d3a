import type { Member, MemberStatus } from '../ports/membership.ts'

/** The status numbers that serf uses. */
const statusNumbers: Readonly<Record<MemberStatus, number>> = {
  none: 0,
  alive: 1,
  leaving: 2,
  left: 3,
  failed: 4,
}

export function memberJson({ name, address, port, tags, status, versions }: Member): object {
  const [protocolMin, protocolMax, protocolCur, delegateMin, delegateMax, delegateCur] = versions
  return {
    Name: name,
    Addr: address,
    Port: port,
    Tags: tags,
    Status: statusNumbers[status],
    ProtocolMin: protocolMin,
    ProtocolMax: protocolMax,
    ProtocolCur: protocolCur,
    DelegateMin: delegateMin,
    DelegateMax: delegateMax,
    DelegateCur: delegateCur,
  }
}
