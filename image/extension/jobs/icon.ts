import { LabIcon } from '@jupyterlab/ui-components';

/** A calendar. JupyterLab gives the class `jp-icon3` the theme's colour. */
export const jobsIcon = new LabIcon({
  name: 'regent:jobs',
  svgstr: `<svg xmlns="http://www.w3.org/2000/svg" width="16" viewBox="0 0 16 16"><path class="jp-icon3" fill="#616161" fill-rule="evenodd"
d="M2 3h2V1h2v2h4V1h2v2h2v11H2zM3 6v7h10V6zM5 8h3v3H5z"/></svg>`,
});
