// SPDX-License-Identifier: Apache-2.0
// main.cc — kembarctl, the operator's tool.
#include "tools/kembarctl/base/context.h"

int main(int argc, char** argv) { return kembar::ctl::Main(argc, argv); }
