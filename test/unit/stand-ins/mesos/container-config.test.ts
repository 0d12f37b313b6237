import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeTaskInfo } from '../../../../src/domain/mesos/task-info.ts';
import { containerConfig } from '../../../../src/stand-ins/mesos/agent/container-config.ts';

test('task limits are passed to Docker, and an unknown Docker parameter is rejected', () => {
  const info = nodeTaskInfo({
    taskId: 't',
    clusterName: 'c',
    agentId: 'a',
    image: 'i',
    containerizer: 'docker',
    cpusMillis: 500,
    memMillis: 512_000,
    network: 'n',
    authorizedKey: 'ssh-ed25519 AAAA',
    storagePath: '/s',
  });
  const { HostConfig: host } = containerConfig(info, {}) as { HostConfig: Record<string, unknown> };
  assert.deepEqual(host['SecurityOpt'], ['no-new-privileges']);
  assert.equal(host['PidsLimit'], 1_024);
  const { docker } = (info as unknown as { container: { docker: { parameters: object[] } } }).container;
  docker.parameters.push({ key: 'oom-kill-disable', value: 'true' });
  assert.throws(() => containerConfig(info, {}), /oom-kill-disable is not known/);
});
