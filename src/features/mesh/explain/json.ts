/** An explanation as returned by the endpoint and by `-format=json`. */
import type { Finding, Question } from './facts.ts'
import type { Explanation } from './verdict.ts'

export interface FindingJson {
  readonly Topic: Finding['topic']
  readonly Status: Finding['status']
  readonly Message: string
  /** Empty if there is no remedy. */
  readonly Remedy: string
}

export interface ExplanationJson {
  readonly Source: string
  readonly Destination: string
  readonly Verdict: Explanation['verdict']
  readonly Findings: readonly FindingJson[]
}

export function explanationJson(
  { source, destination }: Question,
  { verdict, findings }: Explanation,
): ExplanationJson {
  const Findings = findings.map(({ topic, status, message, remedy = '' }) => ({
    Topic: topic,
    Status: status,
    Message: message,
    Remedy: remedy,
  }))
  return { Source: source, Destination: destination, Verdict: verdict, Findings }
}
