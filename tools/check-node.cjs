// Preloaded by `npm run demo` and `npm test`. It is CommonJS, so that a Node that cannot load TypeScript still runs it.
const minimumMajor = 26;

if (Number(process.versions.node.split('.')[0]) < minimumMajor) {
  process.stderr.write(`regent: Node ${minimumMajor} or later is required, but this is Node ${process.versions.node}.\n`);
  const command = process.argv[1].endsWith('demo.ts') ? 'demo' : 'test';
  if (process.platform === 'linux') process.stderr.write(`regent:   Run \`./regent ${command}\` instead, which installs its own Node.\n`);
  process.exit(3);
}
