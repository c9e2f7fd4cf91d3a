/** Templated policies, which are built in. */
import {
  policyTemplate,
  policyTemplates,
  invalidVariables,
  type PolicyTemplate,
} from '../../../access/templates.ts'
import { badRequest } from '../../../base/failure.ts'
import { readVariablesBody } from '../json/bodies.ts'
import type { ApiReply } from '../../../ports/request.ts'
import { type AclContext } from './context.ts'
import { impliedPolicy } from './token-expanded.ts'
import type { Call } from '../../../api/call.ts'
import { jsonReply } from '../../../api/replies.ts'

const templateJson = ({ name, schema, template, description }: PolicyTemplate): object => ({
  TemplateName: name,
  Schema: schema,
  Template: template,
  Description: description,
})

export function listTemplates(): ApiReply {
  return jsonReply(Object.fromEntries(policyTemplates.map((each) => [each.name, templateJson(each)])))
}

export function readTemplate(_: AclContext, { rest }: Call): ApiReply {
  return jsonReply(templateJson(templateCalled(rest)))
}

export function previewTemplate(context: AclContext, { rest, request }: Call): ApiReply {
  const template = templateCalled(rest)
  const { Name } = readVariablesBody(request.body)
  const fault = invalidVariables(template, Name)
  if (fault !== undefined) {
    throw badRequest(`validation error for templated policy: ${JSON.stringify(rest)}: ${fault}`)
  }
  return jsonReply(impliedPolicy(rest, Name, { context, datacenters: [] }))
}

function templateCalled(name: string): PolicyTemplate {
  if (name === '') throw badRequest('Missing templated policy Name')
  const template = policyTemplate(name)
  if (template) return template
  throw badRequest(`Invalid templated policy Name: ${name}`)
}
