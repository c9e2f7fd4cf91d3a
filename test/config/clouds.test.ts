import { expect, test } from 'vitest'
import { hideSecrets, isCloudSearch, readCloudSearch } from '../../src/config/clouds.ts'

test.each([
  ['provider=aws tag_key=a tag_value=b', { provider: 'aws', options: { tag_key: 'a', tag_value: 'b' } }],
  [
    ' "provider" = "k8s"  label_selector="app=consul,component=\\"server\\"" namespace=',
    { provider: 'k8s', options: { label_selector: 'app=consul,component="server"' } },
  ],
  [
    "provider=azure tag_name=a tag_value='b c' secret_access_key=x=",
    { provider: 'azure', options: { tag_name: 'a', tag_value: 'b c', secret_access_key: 'x=' } },
  ],
  [
    'provider=k8s selector=a',
    { provider: 'k8s', options: {}, warning: expect.stringContaining('selector for k8s is ignored') },
  ],
])('%s is a search', (text, search) => {
  expect(isCloudSearch(text)).toBe(true)
  expect(readCloudSearch(text)).toEqual(search)
})

test.each([
  ['provider=awz tag_key=a', 'unknown provider "awz"; expected aws, azure, gce, k8s'],
  [
    'provider=gce tag=a',
    'or label_key and label_value; unknown option tag for gce is ignored; expected project_name,',
  ],
  ['provider=k8s namespace', 'expected NAME=VALUE, got namespace'],
  ['provider=aws tag_key=a tag_value=b addr_type=v6', 'unknown addr_type v6; expected private_v4, public_v4'],
  ['provider=aws tag_key=a tag_value=b service=s3', 'unknown service s3; expected ec2 or ecs'],
  ['provider=aws tag_key=a tag_value=b service=ecs addr_type=public_v4', 'ecs only has addr_type=private_v4'],
  ['provider=azure tag_name=a', 'azure needs either tag_name and tag_value, or resource_group and'],
  ['provider=gce label_key=a', 'gce needs label_key and label_value together'],
  ['provider=gce', 'gce needs tag_value, or label_key and label_value'],
  ['provider=k8s host_network=maybe', 'host_network must be true or false'],
])('%s is refused with the remedy', (text, problem) => {
  expect(readCloudSearch(text)).toEqual({ problem: expect.stringContaining(problem) })
})

test('secrets are hidden', () => {
  expect(hideSecrets('provider=azure client_id=a secret_access_key="b c" x=y')).toBe(
    'provider=azure client_id=a secret_access_key=hidden x=y',
  )
  expect(hideSecrets('10.0.0.1:8301')).toBe('10.0.0.1:8301')
})
