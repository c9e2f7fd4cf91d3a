/** The probe coordination messages between the servers and the leader. */
import { count, flag, list, object, oneOf, text } from '../../../records/decode.ts'

/** Carries the metadata `server-secret`, which client agents and applications cannot read. */
export const secretHeader = 'x-proconsul-server-secret'

/** Later releases may add fields. */
const lenient = { unknown: 'ignored' } as const
const status = oneOf(['critical', 'warning', 'passing'])

export const readPresence = object(
  {
    Server: text,
    /** All of this server's probes are failing, which may indicate a local fault. */
    IsFailing: flag,
  },
  lenient,
)
export type Presence = ReturnType<typeof readPresence>

const readRunRequest = object({ ID: text, Key: text }, lenient)
export type RunRequest = ReturnType<typeof readRunRequest>

export const readRoster = object(
  {
    /** The servers that share the probes. */
    Servers: list(text),
    /** False while a new leader may not have heard from all servers. */
    IsComplete: flag,
    /** The checks for which an immediate run was requested. */
    Runs: list(readRunRequest),
    /** Checks assigned to other servers that this server should probe once. */
    Repeats: list(readRunRequest),
  },
  lenient,
)
export type Roster = ReturnType<typeof readRoster>

const readResult = object(
  {
    Node: text,
    CheckID: text,
    /** The ModifyIndex of the check that the result is about. */
    Index: count,
    Status: status,
    Output: text,
    /** The check was critical for too long, and has just failed again. */
    IsOverdue: flag,
  },
  lenient,
)
export type Result = ReturnType<typeof readResult>

const readRun = object({ ID: text, Status: status, Output: text }, lenient)
export type FinishedRun = ReturnType<typeof readRun>

export const readReport = object(
  {
    Server: text,
    Results: list(readResult),
    Runs: list(readRun),
  },
  lenient,
)
export type Report = ReturnType<typeof readReport>
