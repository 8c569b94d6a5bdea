// A plugin for clang-tidy (tests/lint.sh) that keeps its checks out of system and precompiled
// headers. Their findings are discarded anyway, but searching for them takes most of its time.

#include <clang/AST/ASTConsumer.h>
#include <clang/AST/ASTContext.h>
#include <clang/Basic/SourceManager.h>
#include <clang/Frontend/FrontendPluginRegistry.h>

namespace {

class ScopeSetter final : public clang::ASTConsumer {
 public:
  void HandleTranslationUnit(clang::ASTContext& context) override {
    std::vector<clang::Decl*> scope;
    for (auto* declaration : context.getTranslationUnitDecl()->noload_decls()) {
      auto location = declaration->getLocation();
      if (location.isValid() && !context.getSourceManager().isInSystemHeader(location))
        scope.push_back(declaration);
    }
    context.setTraversalScope(scope);
  }
};

class ScopeAction final : public clang::PluginASTAction {
 public:
  std::unique_ptr<clang::ASTConsumer> CreateASTConsumer(clang::CompilerInstance&,
                                                        llvm::StringRef) override {
    return std::make_unique<ScopeSetter>();
  }
  bool ParseArgs(const clang::CompilerInstance&, const std::vector<std::string>&) override {
    return true;
  }
  ActionType getActionType() override { return AddBeforeMainAction; }
};

const clang::FrontendPluginRegistry::Add<ScopeAction> kRegistration("dfs-tidy-scope", "");

}  // namespace
