/** Everyday work through Jupyter's API, on a cluster that was started with `notebookDirOptions`. Each test removes its files. */
import { describe } from 'node:test';
import { contentsTests } from './file-operations/contents.ts';
import { groupTests, hostPathTests } from './file-operations/host.ts';
import { largeFileTests } from './file-operations/large-files.ts';
import { memoryTests } from './file-operations/memory.ts';
import { pageTests } from './file-operations/page.ts';

export function fileOperationTests(): void {
  describe("the host's paths", hostPathTests);
  describe("the owner's groups", groupTests);
  describe('the memory limit', memoryTests);
  describe('saving, deleting and restoring', contentsTests);
  describe('large files', largeFileTests);
  describe('in JupyterLab', pageTests);
}
