// SPDX-License-Identifier: Apache-2.0
const { configs } = require("@eslint/js");

const PARSE_HTML = ["innerHTML", "outerHTML", "insertAdjacentHTML", "setHTMLUnsafe", "createContextualFragment", "srcdoc"];

module.exports = [configs.recommended, {
  linterOptions: { reportUnusedDisableDirectives: "error" },
  rules: {
    "no-undef": "off", // tsc finds these, and knows the names of the browser
    "no-unused-vars": ["error", { argsIgnorePattern: "^_" }],
    "eqeqeq": "error",
    "no-var": "error",
    "prefer-const": ["error", { destructuring: "all" }],
    "max-len": ["error", 140],
    "no-eval": "error",
    "no-new-func": "error",
    "no-restricted-properties": ["error", ...PARSE_HTML.map((property) => ({ property, message: "Text of users must stay text." }))],
  },
}];
